namespace Orchestrator.Manager.Sessions;

/// <summary>Excuses missing heartbeats that may be the fault of this manager instead of the nodes. Pure.</summary>
internal static class LeaderFaults
{
    /// <summary>How long missing heartbeats are excused while this manager is newly elected, slow or partitioned. An
    /// unplugged cable or a rebooting switch usually recovers by then. The time is limited, because this manager's host
    /// must still take over the tasks of nodes that are really down.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(30);

    /// <summary>Heartbeat periods after which a node is late.</summary>
    private const double LateAfterPeriods = 1.5;

    public static HeartbeatLog ExtendTimeouts(StateSnapshot state, HeartbeatLog heartbeats, DateTimeOffset now)
    {
        var timeout = state.HeartbeatTimeouts.Heartbeat * LateAfterPeriods;
        // A new leader may be too busy to receive any heartbeat at first.
        var awaitsFirstHeartbeat = heartbeats.LastSeen.Count == 0 && now < heartbeats.StartedAt + Grace;
        // The local agent's heartbeats cross no network. If they are late, this process itself is too slow.
        var isSlow = heartbeats.LastSeen.TryGetValue(heartbeats.LocalNodeId, out var own)
            && own.At + timeout <= now && now < own.At + Grace;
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
            if (hasClosed || !heartbeats.HasTimedOut(node, timeout, now))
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
}
