using Orchestrator.Control.Store;
using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>What the turns of all hooks work with.</summary>
internal sealed record HookContext(StateStore Store, IProposer Proposer, HookSender Sender, TimeProvider Time)
{
    public Chance Chance { get; init; } = new();

    public IPlugins Plugins { get; init; } = NoPlugins.Instance;
}

/// <summary>
/// One hook while this manager leads. Each turn sends some events and writes once how far it came: so many events cost
/// few entries of the log, and a leader that is lost has sent few that the next one sends again.
/// </summary>
internal sealed class HookLine(HookContext context) : IAsyncDisposable
{
    private const int MostInATurn = 100;

    private static readonly TimeSpan LongestTurn = TimeSpan.FromSeconds(1);

    /// <summary>After a write that failed.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly HookChannel _channel = new(context);
    private Hook? _hook;
    private EventLog? _seen;
    private HookProbing _probing;
    private bool _isUnwritten;

    /// <summary>When there is something to do although nothing happens; null: never.</summary>
    public DateTimeOffset? Due { get; private set; }

    /// <param name="stored">the hook as it is written</param>
    public bool HasWork(Hook stored, StateSnapshot state) => _hook?.Meta.Version != stored.Meta.Version
        || !ReferenceEquals(_seen, state.Events) || Due <= context.Time.GetUtcNow();

    /// <exception cref="ProposalException">the log has ended</exception>
    public async Task TakeTurnAsync(Hook stored, StateSnapshot state, CancellationToken ct)
    {
        // What is not written yet counts, unless somebody has changed the hook meanwhile.
        if (_hook?.Meta.Version != stored.Meta.Version)
            (_hook, _probing, _isUnwritten) = (stored, HookProbing.Resuming(stored.Progress), false);
        _seen = state.Events;
        _probing = _probing with { FollowsRejection = false };
        var plan = new HookPlan(state.Events, HookChannel.FilterOf(stored));
        var begin = context.Time.GetTimestamp();
        for (var sent = 0; ; sent++)
        {
            var step = plan.Next(_hook.Progress, _probing, context.Time.GetUtcNow());
            _hook = _hook with { Progress = step.Progress };
            Due = step.WakeAt;
            if (step.Send is not { } send)
                break;
            Due = context.Time.GetUtcNow();
            var isOver = sent >= MostInATurn || context.Time.GetElapsedTime(begin) > LongestTurn;
            if (isOver && send.Reason != HookReason.Probe) // a probe belongs to the retry before it
                break;
            await SendAsync(plan, send, state.Cluster!.Id, ct);
        }
        if (_isUnwritten || plan.IsFarBehind(stored.Progress))
            await WriteAsync(_hook, ct);
    }

    /// <summary>Not during a turn.</summary>
    public ValueTask DisposeAsync() => _channel.DisposeAsync();

    private async Task SendAsync(HookPlan plan, HookSend send, ClusterId cluster, CancellationToken ct)
    {
        var answer = await _channel.SendAsync(_hook!, send.Event, cluster, ct);
        var now = context.Time.GetUtcNow();
        _probing = _probing.After(send, answer, now);
        var progress = plan.After(_hook!.Progress, send, answer, now, context.Chance.Next());
        _isUnwritten |= !ReferenceEquals(progress, _hook.Progress); // a probe in vain changes nothing
        _hook = _hook with { Progress = progress };
    }

    private async Task WriteAsync(Hook hook, CancellationToken ct)
    {
        try
        {
            var applied = await context.Proposer.ProposeAsync(Transaction.Of(Change.Update(hook)), ct);
            // A refusal is the word of somebody who has changed or removed it: that counts.
            _hook = applied.Accepted ? hook with { Meta = hook.Meta with { Version = applied.Index } } : null;
            _isUnwritten = false;
        }
        catch (ProposalException e) when (e.Failure != ProposalFailure.ShuttingDown)
        {
            Due = context.Time.GetUtcNow() + Pause;
        }
    }
}
