using System.Collections.Frozen;
using Microsoft.Extensions.Logging;

namespace Orchestrator.Manager.Sessions;

/// <summary>Marks nodes without heartbeats in the store: first as suspect, then as down, and finally as fenced, which
/// means that their at-most-once tasks must have stopped. Heartbeats themselves are kept in memory only.</summary>
/// <remarks>No node is blamed for a stall of this manager. Timeouts therefore use <c>sessions.Now</c>, a clock that
/// excludes stalls. The wall clock, <c>context.Now</c>, is only for the times that are stored.</remarks>
internal sealed partial class LivenessLoop(
    DispatchingContext context, SessionTable sessions, NodeWriter writer, ILogger logger)
{
    private const int ChecksPerHeartbeat = 4;

    /// <summary>Makes changed settings take effect soon, even with a long heartbeat period.</summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1);

    /// <summary>The pause while the manager's own node is the only one, whose timeouts are much longer.</summary>
    private static readonly TimeSpan SingleNodePause = TimeSpan.FromSeconds(10);

    private readonly Signal _nodesChanged = new(context.Time);
    private (object? Nodes, int Count) _lastScan; // the inputs of ForgetRemoved when it last found nothing to forget

    /// <summary>Further cleanup for lost nodes. Called after each check.</summary>
    public Func<CancellationToken, Task> AfterCheck { get; init; } = static _ => Task.CompletedTask;

    public void NodesChanged() => _nodesChanged.Set();

    public async Task RunAsync(CancellationToken ct)
    {
        var heartbeats = new HeartbeatLog(sessions.LastSeen, sessions.Now)
        {
            InitialNodes = context.Store.Current.Nodes.Keys.ToFrozenSet(StringComparer.Ordinal),
            LocalNodeId = context.Self,
        };
        var checkTime = sessions.Now;
        var previousTimeouts = Timeouts;
        while (true)
        {
            var state = context.Store.Current;
            // If the timeout was shortened, nodes still use the old heartbeat period until they receive the new one.
            if (Timeouts.Down < previousTimeouts.Down)
                heartbeats = RestartTimeouts(heartbeats);
            previousTimeouts = Timeouts;
            heartbeats = LeaderFaults.ExtendTimeouts(state, heartbeats, checkTime);
            await ApplyAsync(NodeLiveness.Evaluate(state, heartbeats, checkTime), heartbeats, ct);
            ForgetRemoved(state);
            await AfterCheck(ct);
            (heartbeats, checkTime) = await WaitForNextCheckAsync(heartbeats, checkTime, ct);
        }
    }

    /// <summary>Pauses until the next check is due. If the loop wakes up later, this manager has stalled for the
    /// difference. The check then uses the time at which it was due, and a long stall restarts all timeouts.</summary>
    private async Task<(HeartbeatLog Heartbeats, DateTimeOffset CheckTime)> WaitForNextCheckAsync(
        HeartbeatLog heartbeats, DateTimeOffset lastCheckTime, CancellationToken ct)
    {
        var wasSingleNode = IsSingleNode;
        var due = lastCheckTime + await PauseAsync(wasSingleNode, ct);
        // A joining node cuts the long pause short, which can hide a stall within that pause. So assume a stall.
        if (wasSingleNode && !IsSingleNode)
            heartbeats = RestartTimeouts(heartbeats);

        var wokeAt = sessions.Now;
        var checkTime = wokeAt < due ? wokeAt : due;
        var stall = wokeAt - checkTime;
        sessions.DiscountStall(stall); // sets sessions.Now back by that time
        if (stall < Timeouts.Suspect)
            return (heartbeats, checkTime);
        LogStalled(logger, stall.TotalSeconds);
        return (RestartTimeouts(heartbeats), checkTime);
    }

    /// <returns>the planned length of the pause</returns>
    private async Task<TimeSpan> PauseAsync(bool isSingleNode, CancellationToken ct)
    {
        if (isSingleNode)
        {
            await _nodesChanged.WaitAsync(SingleNodePause, ct);
            return SingleNodePause;
        }
        var pause = TimeSpan.FromTicks(Math.Min((Timeouts.Heartbeat / ChecksPerHeartbeat).Ticks, MaxPause.Ticks));
        await Task.Delay(pause, context.Time, ct);
        return pause;
    }

    private HeartbeatLog RestartTimeouts(HeartbeatLog heartbeats) => heartbeats with { ResumedAt = sessions.Now };

    private Task ApplyAsync(LivenessResult result, HeartbeatLog heartbeats, CancellationToken ct) => Task.WhenAll([
        .. result.Suspects.Select(node => SuspectAsync(node, heartbeats, ct)),
        .. result.Lost.Select(node => MarkDownAsync(node, heartbeats, ct)),
        .. result.Fenced.Select(node => FenceAsync(node, heartbeats, ct)),
    ]);

    private void ForgetRemoved(StateSnapshot state)
    {
        // Skip the scan if no node has changed or appeared. LastSeen shrinks only here, so its count reveals new nodes.
        var count = sessions.LastSeen.Count;
        if (ReferenceEquals(_lastScan.Nodes, state.Nodes) && _lastScan.Count == count)
            return;
        var removed = sessions.LastSeen.Select(pair => pair.Key).Where(key => !state.Nodes.ContainsKey(key)).ToArray();
        foreach (var node in removed)
            sessions.Forget(new NodeId(node));
        _lastScan = removed.Length == 0 ? (state.Nodes, count) : default;
    }

    private async Task SuspectAsync(NodeId id, HeartbeatLog heartbeats, CancellationToken ct)
    {
        if (await TryMarkAsync(
            id, node => NodeLiveness.IsSuspect(node, heartbeats, Timeouts, sessions.Now), NodeChanges.Suspect, ct))
            LogSuspect(logger, id);
    }

    private async Task MarkDownAsync(NodeId id, HeartbeatLog heartbeats, CancellationToken ct)
    {
        // Close the session first, so that a node that is still alive reconnects and becomes ready again.
        if (sessions.Find(id) is { } session)
            sessions.Remove(session, NodeChanges.HeartbeatFailure);
        if (await TryMarkAsync(
            id, node => NodeLiveness.IsLost(node, heartbeats, Timeouts, sessions.Now), NodeChanges.Lost, ct))
            LogDown(logger, id);
    }

    private Task<bool> TryMarkAsync(
        NodeId id, Func<Node, bool> hasTimedOut, Func<Node, bool, DateTimeOffset, Node?> mark, CancellationToken ct) =>
        TryChangeAsync(id, node => hasTimedOut(node) ? mark(node, HasClosedSession(id), context.Now) : null, ct);

    private bool HasClosedSession(NodeId id) => sessions.LastSeen.GetValueOrDefault(id.Value).HasClosed;

    private Task<bool> FenceAsync(NodeId id, HeartbeatLog heartbeats, CancellationToken ct) => TryChangeAsync(
        id,
        node => NodeLiveness.IsFenced(context.Store.Current, node, heartbeats, sessions.Now)
            ? node with { Status = node.Status.AsFenced(), Meta = node.Meta.Touched(context.Now) }
            : null,
        ct);

    private bool IsSingleNode => context.Store.Current.Nodes is { Count: 1 } nodes && nodes.ContainsKey(context.Self);

    private HeartbeatTimeouts Timeouts => context.Store.Current.HeartbeatTimeouts;

    private async Task<bool> TryChangeAsync(NodeId id, Func<Node, Node?> change, CancellationToken ct)
    {
        try
        {
            Node? changed = null;
            return await writer.ChangeAsync(id, node => changed = change(node), ct) && changed is not null;
        }
        catch (ProposalException e)
        {
            LogNotWritten(logger, id, e.Message);
            return false;
        }
    }

    [LoggerMessage(LogLevel.Information, "Node {Node} has missed heartbeats: it gets no new tasks")]
    private static partial void LogSuspect(ILogger logger, NodeId node);

    [LoggerMessage(LogLevel.Warning, "Node {Node} is down: heartbeat failure")]
    private static partial void LogDown(ILogger logger, NodeId node);

    [LoggerMessage(LogLevel.Warning,
        "Node {Node} has missed heartbeats, but its status could not be written yet: {Why}")]
    private static partial void LogNotWritten(ILogger logger, NodeId node, string why);

    [LoggerMessage(LogLevel.Information,
        "This manager stalled for {Seconds:0.0} s: extending the heartbeat timeouts of the nodes")]
    private static partial void LogStalled(ILogger logger, double seconds);
}
