namespace Orchestrator.Manager.Sessions;

/// <param name="HasClosed">the host closed its session afterwards: the daemon has stopped, but the host is up</param>
internal readonly record struct LastHeartbeat(DateTimeOffset At, bool HasClosed = false);

/// <summary>The last heartbeat of each node, by node ID. Empty when the leadership begins. All times are on the
/// clock of <see cref="SessionTable.Now"/>.</summary>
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

    /// <summary>Whether the node has sent no heartbeat for this long. If it has sent none since this manager started or
    /// resumed, it gets twice the time from then on, because it must first find the leader.</summary>
    public bool HasTimedOut(Node node, TimeSpan timeout, DateTimeOffset now)
    {
        var wasSeen = LastSeen.TryGetValue(node.Key, out var last);
        if (wasSeen && last.At >= ResumedAt)
            return last.At + timeout <= now;
        var waitingSince = wasSeen ? ResumedAt : FirstHeartbeatAwaitedSince(node);
        return waitingSince + (timeout * 2) <= now;
    }

    private DateTimeOffset FirstHeartbeatAwaitedSince(Node node)
    {
        var joinedLater = node.Status.Since > StartedAt && !InitialNodes.Contains(node.Key);
        var since = joinedLater ? node.Status.Since : StartedAt;
        return since > ResumedAt ? since : ResumedAt;
    }
}
