using System.Collections.Frozen;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Sessions;

/// <param name="Suspects">nodes that get no new tasks from now on</param>
/// <param name="Lost">nodes to mark as down</param>
/// <param name="Fenced">down nodes whose lease has expired, so that their exclusive tasks must have stopped</param>
internal sealed record LivenessResult(
    ImmutableArray<NodeId> Suspects, ImmutableArray<NodeId> Lost, ImmutableArray<NodeId> Fenced);

/// <param name="HasClosed">the host closed its session afterwards: the daemon has stopped, but the host is up</param>
internal readonly record struct LastHeartbeat(DateTimeOffset At, bool HasClosed = false);

/// <summary>The last heartbeat of each node, by node ID. Empty when the leadership begins.</summary>
/// <param name="StartedAt">when this manager began to receive heartbeats</param>
internal sealed record HeartbeatLog(IReadOnlyDictionary<string, LastHeartbeat> LastSeen, DateTimeOffset StartedAt)
{
    /// <summary>The nodes that existed at the start. Their stored times are from another manager's clock.</summary>
    public IReadOnlySet<string> InitialNodes { get; init; } = ImmutableHashSet<string>.Empty;

    /// <summary>All timeouts restart at this time. It is set whenever missing heartbeats may not be the nodes' fault:
    /// after this manager was stalled or partitioned, or the timeouts were shortened.</summary>
    public DateTimeOffset ResumedAt { get; init; }

    /// <summary>Several nodes are late and at most one is on time, so this manager may be partitioned.</summary>
    public bool MayBeIsolated { get; init; }

    /// <summary>Empty when unknown.</summary>
    public string LocalNodeId { get; init; } = "";
}

/// <summary>The failure detector. A node without heartbeats first becomes suspect, then lost, which marks it as down,
/// and finally fenced. Pure.</summary>
internal static class NodeLiveness
{
    /// <summary>Extends the timeout after this manager starts or resumes: a node must first find the leader.</summary>
    private const int FirstContactFactor = 2;

    /// <summary>Heartbeat periods after which a node is late. Used only to detect this manager's faults.</summary>
    private const double LateAfterPeriods = 1.5;

    /// <summary>How long missing heartbeats are excused while this manager is newly elected, slow or partitioned. An
    /// unplugged cable or a rebooting switch usually recovers by then. The time is limited, because this manager's host
    /// must still take over the tasks of nodes that are really down.</summary>
    private static readonly TimeSpan ManagerFaultGrace = TimeSpan.FromSeconds(30);

    /// <summary>Extends the timeout of this manager's own node. Its host is evidently up, so only a lasting
    /// agent failure should mark it as down.</summary>
    private static readonly TimeSpan LocalNodeGrace = TimeSpan.FromMinutes(5);

    /// <summary>Restarts or extends the timeouts if missing heartbeats may be this manager's fault.</summary>
    public static HeartbeatLog ExtendTimeouts(StateSnapshot state, HeartbeatLog heartbeats, DateTimeOffset now)
    {
        var timeout = state.HeartbeatTimeouts.Heartbeat * LateAfterPeriods;
        // A new leader may be too busy to receive any heartbeat at first.
        var awaitsFirstHeartbeat = heartbeats.LastSeen.Count == 0 && now < heartbeats.StartedAt + ManagerFaultGrace;
        // The local agent's heartbeats cross no network. If they are late, this process itself is too slow.
        var isSlow = heartbeats.LastSeen.TryGetValue(heartbeats.LocalNodeId, out var own)
            && own.At + timeout <= now && now < own.At + ManagerFaultGrace;
        return awaitsFirstHeartbeat || isSlow
            ? heartbeats with { ResumedAt = now }
            : DetectPartition(state, heartbeats, timeout, now);
    }

    /// <summary>Assumes a partition when several nodes are late and at most one is on time. This matters only with one
    /// manager, as a partitioned leader otherwise steps down. When it ends, all timeouts restart.</summary>
    private static HeartbeatLog DetectPartition(
        StateSnapshot state, HeartbeatLog heartbeats, TimeSpan timeout, DateTimeOffset now)
    {
        var (onTime, late) = (0, 0);
        foreach (var node in state.Nodes.Values.Where(node => !node.IsDown))
        {
            var hasClosed = heartbeats.LastSeen.GetValueOrDefault(node.Key).HasClosed;
            if (hasClosed || !HasTimedOut(timeout, node, heartbeats, now))
                onTime++;
            else
                late++;
            if (onTime > 1)
                return heartbeats.MayBeIsolated
                    ? heartbeats with { MayBeIsolated = false, ResumedAt = now }
                    : heartbeats;
        }
        return heartbeats with { MayBeIsolated = heartbeats.MayBeIsolated || late > 1 };
    }

    public static LivenessResult Evaluate(StateSnapshot state, HeartbeatLog heartbeats, DateTimeOffset now)
    {
        var timeouts = state.HeartbeatTimeouts;
        var suspects = ImmutableArray.CreateBuilder<NodeId>();
        var lost = ImmutableArray.CreateBuilder<NodeId>();
        var fenced = ImmutableArray.CreateBuilder<NodeId>();
        foreach (var node in state.Nodes.Values)
            if (IsLost(node, heartbeats, timeouts, now))
                lost.Add(node.Id);
            else if (IsSuspect(node, heartbeats, timeouts, now))
                suspects.Add(node.Id);
            else if (IsFenced(state, node, heartbeats, now))
                fenced.Add(node.Id);
        return new LivenessResult(suspects.ToImmutable(), lost.ToImmutable(), fenced.ToImmutable());
    }

    /// <summary>
    /// A node runs exclusive (at-most-once) tasks under a lease, which any heartbeat to any leader may have renewed.
    /// The node is fenced once that lease and the longest stop grace period of these tasks have elapsed.
    /// </summary>
    public static bool IsFenced(StateSnapshot state, Node node, HeartbeatLog heartbeats, DateTimeOffset now)
    {
        // A host whose daemon has exited cannot stop its tasks, so it never counts as fenced.
        if (node.Status is not { State: NodeState.Down, IsFenced: false, HasNoDaemon: false }
            || !node.Description.Capabilities.HasFlag(AgentCapabilities.ProbesAndFencing))
            return false;
        var lastContact = heartbeats.LastSeen.TryGetValue(node.Key, out var last) ? last.At : heartbeats.StartedAt;
        var leaseEnd = lastContact + ExclusiveServices.Lease + ExclusiveServices.Margin;
        if (leaseEnd > now)
            return false;
        var exclusive = state.TasksOn(node.Id).Values.Where(task => task.Status.State.HoldsResources()
            && ServiceOptions.Exclusive.Of(state.SpecOf(task))).ToArray();
        return exclusive.Length > 0 && leaseEnd + exclusive.Max(task => LongestGraceOf(state, task.ServiceId)) <= now;
    }

    /// <summary>The node may not have received an update that shortened the grace period.</summary>
    private static TimeSpan LongestGraceOf(StateSnapshot state, ServiceId service) => state.RevisionsOf(service)
        .Max(revision => revision.Spec.Template.Container.StopGracePeriod ?? Defaults.StopGracePeriod);

    public static bool IsLost(Node node, HeartbeatLog heartbeats, HeartbeatTimeouts timeouts, DateTimeOffset now)
    {
        if (node.IsDown)
            return false;
        // A closed session shows that the host is up, so its daemon gets the time for a restart.
        var mayRestart = heartbeats.LastSeen.TryGetValue(node.Key, out var last) && last.HasClosed
            && timeouts.Down < Defaults.DaemonRestart;
        var time = mayRestart ? Defaults.DaemonRestart : timeouts.Down;
        if (node.Key == heartbeats.LocalNodeId)
            time += LocalNodeGrace;
        return HasTimedOut(heartbeats.MayBeIsolated ? time + ManagerFaultGrace : time, node, heartbeats, now);
    }

    public static bool IsSuspect(Node node, HeartbeatLog heartbeats, HeartbeatTimeouts timeouts, DateTimeOffset now) =>
        node.IsReady && HasTimedOut(timeouts.Suspect, node, heartbeats, now);

    private static bool HasTimedOut(TimeSpan time, Node node, HeartbeatLog heartbeats, DateTimeOffset now)
    {
        if (heartbeats.LastSeen.TryGetValue(node.Key, out var last))
            return last.At >= heartbeats.ResumedAt
                ? last.At + time <= now
                : heartbeats.ResumedAt + (time * FirstContactFactor) <= now;
        var joinedLater = node.Status.Since > heartbeats.StartedAt && !heartbeats.InitialNodes.Contains(node.Key);
        var waitingSince = joinedLater ? node.Status.Since : heartbeats.StartedAt;
        return (waitingSince > heartbeats.ResumedAt ? waitingSince : heartbeats.ResumedAt)
            + (time * FirstContactFactor) <= now;
    }
}

/// <summary>Marks nodes as suspect or down in the store. Heartbeats themselves are kept in memory only.</summary>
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
        var now = sessions.Now;
        for (var previous = Timeouts; ;)
        {
            var state = context.Store.Current;
            // Nodes use the old heartbeat period until they receive the new one.
            if (Timeouts.Down < previous.Down)
                heartbeats = heartbeats with { ResumedAt = sessions.Now };
            previous = Timeouts;
            heartbeats = NodeLiveness.ExtendTimeouts(state, heartbeats, now);
            await ApplyAsync(NodeLiveness.Evaluate(state, heartbeats, now), heartbeats, ct);
            ForgetRemoved(state);
            await AfterCheck(ct);
            (heartbeats, now) = await WaitForNextCheckAsync(heartbeats, now, ct);
        }
    }

    /// <returns>the log, with restarted timeouts if this manager may have stalled, and the next check's time</returns>
    private async Task<(HeartbeatLog, DateTimeOffset)> WaitForNextCheckAsync(
        HeartbeatLog heartbeats, DateTimeOffset lastCheck, CancellationToken ct)
    {
        var (wasSingleNode, interval) = (IsSingleNode, Timeouts.Heartbeat / ChecksPerHeartbeat);
        var pause = wasSingleNode ? SingleNodePause : TimeSpan.FromTicks(Math.Min(interval.Ticks, MaxPause.Ticks));
        if (wasSingleNode)
            await _nodesChanged.WaitAsync(pause, ct);
        else
            await Task.Delay(pause, context.Time, ct);
        // A join ends the long wait early. A stall after the join would not show as lag, so assume that there was one.
        if (wasSingleNode && !IsSingleNode)
            heartbeats = heartbeats with { ResumedAt = sessions.Now };
        var (due, wokeAt) = (lastCheck + pause, sessions.Now);
        var checkAt = wokeAt < due ? wokeAt : due;
        var lag = wokeAt - checkAt;
        sessions.DiscountStall(lag); // excludes the lag from all timeouts; every check runs a little late
        if (lag < Timeouts.Suspect)
            return (heartbeats, checkAt);
        LogStalled(logger, lag.TotalSeconds);
        return (heartbeats with { ResumedAt = sessions.Now }, checkAt);
    }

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
