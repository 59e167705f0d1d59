namespace Orchestrator.Control;

/// <summary>Up to which time the state has everything that each node has observed. The absence of a report proves
/// nothing: the node may be cut off, or may not have reached a new leader yet. A verdict that depends on the passing of
/// time must therefore be covered by a confirmation from the node.</summary>
/// <param name="confirmedUntil">by node id, on the leader's clock and within its term. Read it before the state</param>
/// <param name="request">receives each node whose confirmation is missing, and must not block</param>
public sealed class NodeReports(IReadOnlyDictionary<string, DateTimeOffset>? confirmedUntil, Action<NodeId> request)
{
    /// <summary>The difference between the clocks of two leaders that a verdict tolerates.</summary>
    private static readonly TimeSpan MaxSkew = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan MinPollInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Takes the state as complete, for a description of it that is no verdict.</summary>
    public static NodeReports Assumed { get; } = new(confirmedUntil: null, static _ => { });

    public static NodeReports None { get; } = new(ImmutableDictionary<string, DateTimeOffset>.Empty, static _ => { });

    /// <summary>When the leader's term began.</summary>
    public DateTimeOffset TermStart { get; init; }

    /// <summary>Whether the state has the task's fate up to the time. A node that is down is not awaited.</summary>
    /// <param name="time">not in the future</param>
    public bool Cover(StateSnapshot state, ServiceTask task, DateTimeOffset time)
    {
        if (confirmedUntil is null || state.Node(task.NodeId) is not { IsDown: false } node
            || (confirmedUntil.TryGetValue(node.Key, out var until) && until >= OnOwnClock(task, time)))
            return true;
        request(node.Id);
        return false;
    }

    /// <summary>A confirmation changes no state, so it is polled for. Most arrive within one round trip.</summary>
    public static DateTimeOffset NextCheck(DateTimeOffset now, DateTimeOffset uncovered) =>
        now + TimeSpan.FromTicks(Math.Clamp((now - uncovered).Ticks, MinPollInterval.Ticks, MaxPollInterval.Ticks));

    /// <summary>An earlier leader has recorded the task's start by another clock, so a recent start counts from the
    /// beginning of this term. That adds at most <see cref="MaxSkew"/>.</summary>
    private DateTimeOffset OnOwnClock(ServiceTask task, DateTimeOffset time) =>
        TermStart - task.RunningSince is { Ticks: > 0 } earlier && earlier < MaxSkew ? time + earlier : time;
}
