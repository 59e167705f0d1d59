using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Sessions;

/// <param name="Suspects">nodes that get no new tasks from now on</param>
/// <param name="Lost">nodes to mark as down</param>
/// <param name="Fenced">down nodes whose lease has expired, so that their exclusive tasks must have stopped</param>
internal sealed record LivenessResult(
    ImmutableArray<NodeId> Suspects, ImmutableArray<NodeId> Lost, ImmutableArray<NodeId> Fenced);

/// <summary>The failure detector. A node without heartbeats first becomes suspect, then lost, which marks it as down,
/// and finally fenced. Pure.</summary>
internal static class NodeLiveness
{
    /// <summary>Extends the timeout of this manager's own node. Its host is evidently up, so only a lasting
    /// agent failure should mark it as down.</summary>
    private static readonly TimeSpan LocalNodeGrace = TimeSpan.FromMinutes(5);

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
        // A host whose daemon has exited cannot stop its tasks, so it never counts as fenced. Nor does an
        // outdated node, whose version may have no lease.
        if (node.Status is not { State: NodeState.Down, IsFenced: false, HasNoDaemon: false } || node.IsOutdated)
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
        var timeout = timeouts.Down;
        // A closed session shows that the host is up, so its daemon gets the time for a restart.
        if (heartbeats.LastSeen.GetValueOrDefault(node.Key).HasClosed && timeout < Defaults.DaemonRestart)
            timeout = Defaults.DaemonRestart;
        if (node.Key == heartbeats.LocalNodeId)
            timeout += LocalNodeGrace;
        if (heartbeats.MayBeIsolated)
            timeout += LeaderFaults.Grace;
        return heartbeats.HasTimedOut(node, timeout, now);
    }

    public static bool IsSuspect(Node node, HeartbeatLog heartbeats, HeartbeatTimeouts timeouts, DateTimeOffset now) =>
        node.IsReady && heartbeats.HasTimedOut(node, timeouts.Suspect, now);
}
