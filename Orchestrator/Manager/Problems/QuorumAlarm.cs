using Orchestrator.Control.Store;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Leader.Webhooks;

namespace Orchestrator.Manager.Problems;

/// <summary>
/// Runs on every manager, and reports the loss of quorum to the webhooks. Nothing can be stored then, so these events
/// are not in the history, and a manager that restarts forgets what it has sent.
/// </summary>
/// <param name="readLog">returns the state with the entries that no leader has confirmed since the start</param>
internal sealed class QuorumAlarm(
    HookContext context, IManagerGroup group, NodeId self, Func<CancellationToken, Task<StateSnapshot>> readLog)
{
    public static readonly TimeSpan Delay = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>The webhooks that have received the opening event.</summary>
    private readonly HashSet<HookId> _told = [];

    private DateTimeOffset? _lostAt;
    private ClusterEvent? _opened;

    /// <summary>Read once for each loss of quorum.</summary>
    private StateSnapshot? _state;

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            await Task.Delay(Interval, context.Time, ct);
            await StepAsync(ct);
        }
    }

    /// <summary>A failed delivery is retried by the next step.</summary>
    internal async Task StepAsync(CancellationToken ct)
    {
        var (status, now) = (group.Status, context.Time.GetUtcNow());
        if (status.Leader is not null)
        {
            _lostAt = null;
            await ResolveAsync(now, ct);
            return;
        }
        _lostAt ??= now;
        // Of the managers that see each other, one reports.
        var isReporter = !status.Members.Any(member =>
            member is { Votes: true, IsReachable: true } && string.CompareOrdinal(member.Node.Value, self.Value) < 0);
        if (now - _lostAt < Delay || !isReporter || status.MemberOf(self) is not { Votes: true })
            return;
        var state = _state ??= await readLog(ct);
        var problem = NodeProblems.OfQuorum(state, status);
        _opened ??= new ClusterEvent
        {
            Place = EventPlace.Behind(state.Index).JustBefore, At = now, Type = ProblemEvents.Type,
            Action = ProblemEvents.Open, Subject = problem.Id,
            Attributes = ProblemAnnouncer.AttributesOf(problem with { Node = state.Node(self) }),
        };
        var untold = state.Hooks.Values.Where(hook => !_told.Contains(hook.Id));
        _told.UnionWith(await SendAsync(state, untold, _opened, ct));
    }

    private async Task ResolveAsync(DateTimeOffset now, CancellationToken ct)
    {
        if (_opened is not { } opened || _state is not { } state)
            return;
        var resolved = opened with
        {
            Place = EventPlace.Behind(opened.Place.Index), At = now, Action = ProblemEvents.Resolve,
            Attributes = ProblemEvents.OfResolved(opened.Attributes),
        };
        var told = state.Hooks.Values.Where(hook => _told.Contains(hook.Id)).ToList();
        _told.IntersectWith(told.Select(hook => hook.Id).Except(await SendAsync(state, told, resolved, ct)));
        if (_told.Count == 0)
            (_opened, _state) = (null, null);
    }

    /// <returns>the webhooks that have the event now, or do not want it</returns>
    private async Task<IEnumerable<HookId>> SendAsync(
        StateSnapshot state, IEnumerable<Hook> hooks, ClusterEvent one, CancellationToken ct)
    {
        var results = await Task.WhenAll(hooks.Select(async hook =>
        {
            await using var channel = new HookChannel(context);
            var isDone = !HookChannel.FilterOf(hook)(one)
                || (await channel.SendAsync(hook, one, state.Cluster!.Id, ct)).Error.Length == 0;
            return (hook.Id, IsDone: isDone);
        }));
        return results.Where(result => result.IsDone).Select(result => result.Id);
    }
}
