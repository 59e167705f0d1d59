using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Leader.Webhooks;

namespace Orchestrator.Manager.Problems;

/// <summary>
/// Runs on every manager, and reports the loss of quorum to the webhooks. Nothing can be stored then, so these events
/// are not in the history, and a manager that restarts forgets what it has sent.
/// </summary>
/// <param name="readLog">returns the state, including log entries that no leader has confirmed since startup</param>
internal sealed class QuorumAlarm(
    WebhookContext context, IManagerGroup group, NodeId self, Func<CancellationToken, Task<StateSnapshot>> readLog)
{
    public static readonly TimeSpan Delay = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>The webhooks that were told of the loss of quorum, but not yet of its end.</summary>
    private readonly HashSet<HookId> _notified = [];

    private DateTimeOffset? _lostAt;
    private ClusterEvent? _lossEvent;

    /// <summary>There was a leader after <see cref="_lossEvent"/>, which is kept only to report its end.</summary>
    private bool _hasEnded;

    /// <summary>Read once for each loss of quorum.</summary>
    private StateSnapshot? _state;

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            await context.Time.WaitForNextAsync(Interval, ct);
            await StepAsync(ct);
        }
    }

    /// <summary>A failed delivery is retried by the next step.</summary>
    internal async Task StepAsync(CancellationToken ct)
    {
        var (status, now) = (group.Status, context.Time.GetUtcNow());
        // A leader stays in place while a quorum answers its heartbeats, even if too few managers can store changes.
        var leadsWithoutQuorum = status.Leader == self && status.FaultTolerance < 0;
        if (status.Leader is not null && !leadsWithoutQuorum)
        {
            (_lostAt, _hasEnded) = (null, true);
            await ResolveAsync(now, ct);
            return;
        }
        _lostAt ??= now;
        // Among the managers that can reach each other, the one with the lowest id reports.
        var isReporter = leadsWithoutQuorum || !status.Members.Any(member =>
            member is { IsVoter: true, IsReachable: true } && string.CompareOrdinal(member.Node.Value, self.Value) < 0);
        if (now - _lostAt < Delay || !isReporter || status.MemberOf(self) is not { IsVoter: true })
            return;
        if (_hasEnded)
            (_lossEvent, _state, _hasEnded) = (null, null, false);
        var state = _state ??= await readLog(ct);
        var problem = NodeProblems.OfQuorum(state, status);
        _lossEvent ??= new ClusterEvent
        {
            Cursor = EventCursor.After(state.Index).JustBefore, At = now, Type = ProblemEvents.Type,
            Action = ProblemEvents.Open, Subject = problem.Id,
            Attributes = ProblemDebouncer.AttributesOf(problem with { Node = state.Node(self) }),
        };
        var pending = state.EventWebhooks.Values.Where(webhook => !_notified.Contains(webhook.Id));
        _notified.UnionWith(await SendAsync(state, pending, _lossEvent, ct));
    }

    private async Task ResolveAsync(DateTimeOffset now, CancellationToken ct)
    {
        if (_lossEvent is not { } opened || _state is not { } state)
            return;
        var resolved = opened with
        {
            Cursor = EventCursor.After(opened.Cursor.Index), At = now, Action = ProblemEvents.Resolve,
            Attributes = ProblemEvents.OfResolved(opened.Attributes),
        };
        var sent = state.EventWebhooks.Values.Where(webhook => _notified.Contains(webhook.Id)).ToList();
        var delivered = await SendAsync(state, sent, resolved, ct);
        _notified.IntersectWith(sent.Select(webhook => webhook.Id).Except(delivered));
        if (_notified.Count == 0)
            (_lossEvent, _state) = (null, null);
    }

    /// <returns>the webhooks that have received the event, or that filter it out</returns>
    private async Task<IEnumerable<HookId>> SendAsync(
        StateSnapshot state, IEnumerable<EventWebhook> webhooks, ClusterEvent alarm, CancellationToken ct)
    {
        var results = await Task.WhenAll(webhooks.Select(async webhook =>
        {
            await using var channel = new WebhookChannel(context);
            var isDone = !WebhookChannel.FilterOf(webhook)(alarm)
                || (await channel.SendAsync(webhook, alarm, state.Cluster!.Id, ct)).Error.Length == 0;
            return (webhook.Id, IsDone: isDone);
        }));
        return results.Where(result => result.IsDone).Select(result => result.Id);
    }
}
