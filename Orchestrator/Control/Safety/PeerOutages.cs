using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;

namespace Orchestrator.Control.Safety;

/// <summary>Decides whether a task's stop must wait for a peer. Peers are the members of one group. Every wait is
/// limited, because a default group may be wrong. A declared group also has a disruption budget.</summary>
/// <remarks>Pure. If the peer is up, the stop waits only until the peer's own update has ended. If the peer is down and
/// can recover (<see cref="PeerHealth"/>), the stop waits in these cases:
/// 1. A backup, restore or volume move has stopped the peer. That operation has its own timeouts.
/// 2. The peer made its last progress less than <see cref="MaxWait"/> ago, or less than its update's deadline.
/// 3. The stop is for a drain that began less than <see cref="MaxWait"/> ago. For example, if an earlier drain took
///    the peer down an hour ago, case 2 has timed out, but a second drain would take two replicas down.</remarks>
internal static class PeerOutages
{
    public static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(10);

    /// <param name="toStop">the task that is to stop; it belongs to another service of the same database</param>
    /// <param name="isReady">whether a task is ready, and is not stopped by the same decision</param>
    public static bool MustWaitFor(
        StateSnapshot state, Service peer, ServiceTask toStop, Func<ServiceTask, bool> isReady, DateTimeOffset now)
    {
        var health = new PeerHealth(state, peer);
        // Without a health check, a broken new version may look ready, so it is trusted only once the update has ended.
        if (health.CurrentTasks.FirstOrDefault(isReady) is { } ready)
            return IsUpdating(state, peer) && ready.Revision == peer.TemplateRevision;
        if (!health.CanRecover() || MayWaitForDependency(state, peer))
            return false;
        var isDrain = NodeEviction.IsBeingDrained(state, toStop);
        if (isDrain && health.LastHealthyNode == toStop.NodeId)
            return false; // the peer is on the same drained node, so it returns only after the drain
        var isSuspended = health.CurrentTasks.Any(task => task.Suspension is not null);
        var isProgressRecent = now < health.LastProgressAt() + ProgressTimeoutOf(state, peer);
        var isDrainRecent = isDrain && now < (toStop.Eviction?.At ?? now) + MaxWait;
        return isSuspended || isProgressRecent || isDrainRecent;
    }

    /// <summary>Finds a peer that was healthy until its update failed, or null. Updating this service would probably
    /// break it in the same way, and the database would lose its quorum.</summary>
    /// <param name="since">when the service's own update began</param>
    public static Service? BrokenByUpdate(StateSnapshot state, Service service, DateTimeOffset since) =>
        ServiceGroups.OthersOf(state, service).FirstOrDefault(peer => peer.Meta.UpdatedAt >= since
            && HasFailedUpdate(peer) && new PeerHealth(state, peer).HasStoppedHealthyTaskSince(since));

    /// <summary>Whether the task history must keep this task, as the last evidence that a peer was healthy.</summary>
    public static bool IsLastHealthyTask(StateSnapshot state, ServiceTask task, IEnumerable<ServiceTask> slotTasks) =>
        state.Service(task.ServiceId) is { } service && ServiceGroups.IsCandidate(state, service)
        && slotTasks.Where(PeerHealth.WasHealthy).MaxBy(t => t.Meta.CreatedAt)?.Id == task.Id
        && !ServiceGroups.OthersOf(state, service).IsEmpty;

    /// <summary>The peer's new task may not start yet. With <c>depends_on</c>, it may be waiting for the update of the
    /// very service that is to stop, so waiting for it in turn would be a deadlock.</summary>
    private static bool MayWaitForDependency(StateSnapshot state, Service peer) =>
        IsUpdating(state, peer) && StartGate.ReasonToWait(state, peer) is not null;

    private static TimeSpan ProgressTimeoutOf(StateSnapshot state, Service peer)
    {
        var updateDeadline = ServiceOptions.UpdateDeadline.Of(peer.Spec);
        return IsUpdating(state, peer) && updateDeadline > MaxWait ? updateDeadline : MaxWait;
    }

    /// <summary>An update is replacing the peer's task now.</summary>
    private static bool IsUpdating(StateSnapshot state, Service peer) =>
        peer.UpdateStatus is { IsInProgress: true } && peer.UpdateChangesTemplate()
        && !UpdateGate.IsBlocked(state, peer); // blocked: it waits for a job, or for the peer's removal

    private static bool HasFailedUpdate(Service peer) =>
        peer.UpdateStatus is { State: UpdateState.Paused, HasFailed: true } || Revisions.WasRolledBack(peer);
}
