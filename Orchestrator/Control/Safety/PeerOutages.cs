using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Safety;

/// <summary>Decides whether a task's stop must wait for a peer to recover. Peers are services that seem to be replicas
/// of one database (<see cref="DatabasePeers"/>). Every wait has a timeout, because they may in fact be unrelated.
/// Pure.</summary>
internal static class PeerOutages
{
    /// <summary>The timeout, counted from a peer's last progress towards recovery, or from a drain's start.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(10);

    /// <summary>Whether the task must keep running, because the peer is updating, or down but recoverable.</summary>
    /// <param name="task">the task that is to stop; it belongs to another service of the same database</param>
    /// <param name="isServing">whether a task is ready, and is not stopped by the same decision</param>
    public static bool MustWaitFor(
        StateSnapshot state, Service peer, ServiceTask task, Func<ServiceTask, bool> isServing, DateTimeOffset now)
    {
        var tasks = state.TasksOf(peer.Id).Values.ToArray();
        var active = Array.FindAll(tasks, t => t.Desired <= TaskState.Complete); // not being shut down
        if (Array.Find(active, t => isServing(t)) is not { } serving)
            return MustWaitForRecovery(state, peer, task, tasks, active, now);
        // Without a health check, a broken new version may look ready, so it is trusted only once the update has ended.
        var servesNewVersion = serving.Revision == peer.TemplateRevision;
        return IsReplacingTasks(state, peer) && servesNewVersion;
    }

    /// <summary>Waiting for a peer that is down helps only if it was healthy before, and can recover now.</summary>
    private static bool MustWaitForRecovery(
        StateSnapshot state, Service peer, ServiceTask task, ServiceTask[] tasks, ServiceTask[] active,
        DateTimeOffset now)
    {
        var onceHealthy = Array.FindAll(tasks, WasHealthy);
        var canRecover = onceHealthy.Length > 0 && !Array.Exists(active, t => CannotRecover(state, t, tasks));
        if (!canRecover || MayDeadlock(state, peer, onceHealthy, task))
            return false;
        if (Array.Exists(active, t => t.Suspension is not null))
            return true; // a backup, restore or volume move has stopped the peer, and its end limits this wait
        // A drain has its own timeout, so it waits even for a peer that an earlier drain stopped long ago.
        var isDrainRecent = NodeEviction.IsDrained(state, task) && now < (task.Eviction?.At ?? now) + MaxWait;
        return now < LastProgressOf(state, onceHealthy, active) + TimeoutOf(state, peer) || isDrainRecent;
    }

    /// <summary>Finds a peer that was healthy until its update failed, or null. Updating this service would probably
    /// break it in the same way, and the database would lose its quorum.</summary>
    /// <param name="since">when the service's own update began</param>
    public static Service? BrokenByUpdate(StateSnapshot state, Service service, DateTimeOffset since) =>
        DatabasePeers.OthersOf(state, service).FirstOrDefault(peer => peer.Meta.UpdatedAt >= since
            && HasFailedUpdate(peer) && HasStoppedHealthyTask(state.TasksOf(peer.Id).Values, since));

    /// <summary>Whether the task history must keep this task, as the last evidence that a peer was healthy.</summary>
    public static bool IsLastHealthyTask(StateSnapshot state, ServiceTask task, IEnumerable<ServiceTask> slotTasks) =>
        state.Service(task.ServiceId) is { } service && DatabasePeers.IsCandidate(state, service)
        && slotTasks.Where(WasHealthy).MaxBy(t => t.Meta.CreatedAt)?.Id == task.Id
        && !DatabasePeers.OthersOf(state, service).IsEmpty;

    /// <summary>Whether the peer may be waiting for the task's service, or for the drain of their node.</summary>
    private static bool MayDeadlock(StateSnapshot state, Service peer, ServiceTask[] onceHealthy, ServiceTask task) =>
        (IsReplacingTasks(state, peer) && StartGate.ReasonToWait(state, peer) is not null) // depends_on
        || (NodeEviction.IsDrained(state, task) && onceHealthy.MaxBy(t => t.Meta.CreatedAt)!.NodeId == task.NodeId);

    private static TimeSpan TimeoutOf(StateSnapshot state, Service peer)
    {
        var updateDeadline = ServiceOptions.UpdateDeadline.Of(peer.Spec);
        return IsReplacingTasks(state, peer) && updateDeadline > MaxWait ? updateDeadline : MaxWait;
    }

    private static bool IsReplacingTasks(StateSnapshot state, Service peer) =>
        peer.UpdateStatus is { IsInProgress: true, From: { } from } && from != peer.TemplateRevision
        && !UpdateGate.IsBlocked(state, peer); // blocked: it waits for a job, or for the peer's removal

    /// <summary>When the peer last progressed towards recovery: the last change of a once healthy task or of its first
    /// replacement. Further restart attempts do not count.</summary>
    private static DateTimeOffset LastProgressOf(StateSnapshot state, ServiceTask[] healthy, ServiceTask[] active)
    {
        var lastHealthy = healthy.Max(task => LastChangeOf(state, task));
        var progressing = active.Where(task => task.Status.State.HoldsResources() && !IsRetry(task));
        return progressing.Select(task => LastChangeOf(state, task)).Append(lastHealthy).Max();

        bool IsRetry(ServiceTask task) => task.Restart?.Attempts.LastOrDefault() > lastHealthy;
    }

    /// <summary>Whether the update stopped a healthy task. The replacement's state is no evidence: without a health
    /// check, it looks ready between its crashes.</summary>
    private static bool HasStoppedHealthyTask(IEnumerable<ServiceTask> tasks, DateTimeOffset since) =>
        tasks.Any(task => task.Desired > TaskState.Complete && task.Meta.UpdatedAt >= since && WasHealthy(task));

    private static bool HasFailedUpdate(Service peer) =>
        peer.UpdateStatus is { State: UpdateState.Paused, HasFailed: true } || Revisions.WasRolledBack(peer);

    /// <summary>The task was ready, and did not crash soon afterwards.</summary>
    private static bool WasHealthy(ServiceTask task) =>
        task.RunningSince is { } since && (!HasCrashed(task) || task.Meta.UpdatedAt - since >= Defaults.StableRun);

    private static bool HasCrashed(ServiceTask task) =>
        task.Status.State is TaskState.Failed or TaskState.Complete && TaskExits.CountsAsFailure(task);

    private static bool CannotRecover(StateSnapshot state, ServiceTask active, ServiceTask[] tasks)
    {
        if (Restarts.IsFinal(state, active) // it has ended, and will not be restarted
            || active.Status is { IsRestarting: true, Restarts: >= Restarts.CrashLoop })
            return true;
        // The failure count is not reset by a recovery, so it matters only if the latest task has crashed.
        var latest = tasks.Where(t => WasHealthy(t) || TaskExits.CountsAsFailure(t)).MaxBy(t => t.Meta.CreatedAt);
        return active.Restart?.Failures >= Restarts.CrashLoop && latest is not null && !WasHealthy(latest);
    }

    private static DateTimeOffset LastChangeOf(StateSnapshot state, ServiceTask task) =>
        task.NodeId is { } id && state.Node(id) is { IsReady: false } node && node.Status.Since > task.Meta.UpdatedAt
            ? node.Status.Since
            : task.Meta.UpdatedAt;
}
