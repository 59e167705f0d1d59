using System.Collections.Frozen;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Sessions;

/// <summary>Marks nodes as suspect or down in the store. Heartbeats themselves are kept in memory only.</summary>
/// <remarks>Timeouts use <c>sessions.Now</c>, which pauses while this manager is stalled. The wall clock,
/// <c>context.Now</c>, is only for the times that are stored.</remarks>
internal sealed partial class LivenessLoop(
    DispatchingContext context, SessionTable sessions, NodeWriter writer, ILogger logger)
{
    private const int ChecksPerHeartbeat = 4;

    /// <summary>Makes changed settings take effect soon, even with a long heartbeat period.</summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1);

    /// <summary>The pause while the manager's own node is the only one, whose timeouts are much longer.</summary>
    private static readonly TimeSpan SingleNodePause = TimeSpan.FromSeconds(10);

    private readonly Signal _nodesChanged = new(context.Time);
    private (object? Nodes, int Count) _lastScan;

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
        // Each check uses the time at which it was due, so that a stall anywhere in the loop counts against no node.
        var checkTime = sessions.Now;
        for (var previous = Timeouts; ;)
        {
            var state = context.Store.Current;
            // Nodes use the old heartbeat period until they receive the new one.
            if (Timeouts.Down < previous.Down)
                heartbeats = RestartTimeouts(heartbeats);
            previous = Timeouts;
            heartbeats = LeaderFaults.ExtendTimeouts(state, heartbeats, checkTime);
            await ApplyAsync(NodeLiveness.Evaluate(state, heartbeats, checkTime), heartbeats, ct);
            ForgetRemoved(state);
            await AfterCheck(ct);

            var wasSingleNode = IsSingleNode;
            var due = checkTime + await PauseAsync(wasSingleNode, ct);
            // A stall is detected by waking up late. A join ends the single node's long pause early, so the loop may
            // wake up before it is due even after a stall. Assume that there was one.
            if (wasSingleNode && !IsSingleNode)
                heartbeats = RestartTimeouts(heartbeats);
            var wokeAt = sessions.Now;
            checkTime = wokeAt < due ? wokeAt : due;
            heartbeats = DiscountLag(heartbeats, wokeAt - checkTime);
        }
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

    /// <summary>Every check runs a little late. No timeout counts that lag, and a long one restarts them all.</summary>
    private HeartbeatLog DiscountLag(HeartbeatLog heartbeats, TimeSpan lag)
    {
        sessions.DiscountStall(lag);
        if (lag < Timeouts.Suspect)
            return heartbeats;
        LogStalled(logger, lag.TotalSeconds);
        return RestartTimeouts(heartbeats);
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
            return await writer.ChangeAsync(id, change, ct);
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
