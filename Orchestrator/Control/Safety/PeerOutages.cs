using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Safety;

/// <summary>
/// Decides whether a stop must wait for a peer to recover. Peers are services that seem to be replicas of one database
/// (<see cref="DatabasePeers"/>). Every wait has a timeout, because they may in fact be unrelated. Pure.
/// </summary>
internal static class PeerOutages
{
    /// <summary>The timeout, counted from a peer's last progress towards recovery, or from a drain's start.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(10);

    /// <summary>Waits only for a peer that has worked before, and that can recover before the task stops.</summary>
    /// <param name="task">the task that is to stop; it belongs to another service of the same database</param>
    /// <param name="serves">whether a task is ready, and is not stopped by the same decision</param>
    public static bool MustWaitFor(
        StateSnapshot state, Service peer, ServiceTask task, Func<ServiceTask, bool> serves, DateTimeOffset now)
    {
        var tasks = state.TasksOf(peer.Id).Values.ToArray();
        var desired = Array.FindAll(tasks, t => t.Desired <= TaskState.Complete);
        var isUpdating = IsReplacingTasks(state, peer);
        // A ready peer delays the stop only while its new version is monitored: it may have no health check.
        if (Array.Find(desired, t => serves(t)) is { } ready)
            return isUpdating && ready.Revision == peer.TemplateRevision;
        var worked = Array.FindAll(tasks, HasWorked);
        if (worked.Length == 0 || Array.Exists(desired, t => CannotRecover(state, t, tasks)))
            return false; // the peer never worked, or will not be restarted, or is in a crash loop
        if (isUpdating && StartGate.ReasonToWait(state, peer) is not null)
            return false; // the peer may be waiting for the service that is to stop
        var drainStart = NodeFitness.IsDrained(state, task) ? task.Eviction?.At ?? now : (DateTimeOffset?)null;
        if (drainStart is not null && worked.MaxBy(t => t.Meta.CreatedAt)!.NodeId == task.NodeId)
            return false; // the peer is on the same drained node, so it returns only after the drain
        if (Array.Exists(desired, t => t.Suspension is not null))
            return true; // the backup, restore or move that suspended the task limits this wait
        var updateDeadline = ServiceOptions.UpdateDeadline.Of(peer.Spec);
        var timeout = isUpdating && updateDeadline > MaxWait ? updateDeadline : MaxWait;
        return now < LastProgressOf(state, worked, desired) + timeout || now < drainStart + MaxWait;
    }

    /// <summary>An update that broke a peer would probably break this one too, and so the quorum.</summary>
    /// <param name="since">when the service's own update began</param>
    /// <returns>a peer that worked until its update failed; null if there is none</returns>
    public static Service? BrokenByUpdate(StateSnapshot state, Service service, DateTimeOffset since) =>
        DatabasePeers.OthersOf(state, service).FirstOrDefault(peer => peer.Meta.UpdatedAt >= since
            && HasFailedUpdate(peer) && HasStoppedWorkingTask(state.TasksOf(peer.Id).Values, since));

    /// <summary>Only this task shows that its peer has worked, so the task history must keep it.</summary>
    /// <param name="slot">all tasks of its slot</param>
    public static bool IsLastWorkingTask(StateSnapshot state, ServiceTask task, IEnumerable<ServiceTask> slot) =>
        state.Service(task.ServiceId) is { } service && DatabasePeers.IsCandidate(state, service)
        && slot.Where(HasWorked).MaxBy(t => t.Meta.CreatedAt)?.Id == task.Id
        && !DatabasePeers.OthersOf(state, service).IsEmpty;

    private static bool IsReplacingTasks(StateSnapshot state, Service peer) =>
        peer.UpdateStatus is { IsInProgress: true, From: { } from } && from != peer.TemplateRevision
        && !UpdateGate.IsBlocked(state, peer);

    /// <summary>The last change of a working task, or of a first replacement. Further retries do not count.</summary>
    private static DateTimeOffset LastProgressOf(StateSnapshot state, ServiceTask[] worked, ServiceTask[] desired)
    {
        var lastWorked = worked.Max(task => LastChangeOf(state, task));
        return desired
            .Where(task => task.Status.State.HoldsResources() && !(task.Restart?.Attempts.LastOrDefault() > lastWorked))
            .Select(task => LastChangeOf(state, task)).Append(lastWorked).Max();
    }

    /// <summary>A running replacement proves nothing: without a health check, it serves between its crashes.</summary>
    private static bool HasStoppedWorkingTask(IEnumerable<ServiceTask> tasks, DateTimeOffset since) =>
        tasks.Any(task => task.Desired > TaskState.Complete && task.Meta.UpdatedAt >= since && HasWorked(task));

    private static bool HasFailedUpdate(Service peer) =>
        peer.UpdateStatus is { State: UpdateState.Paused, HasFailed: true } || Revisions.WasRolledBack(peer);

    /// <summary>The task was ready, and did not crash soon afterwards.</summary>
    private static bool HasWorked(ServiceTask task) => task.RunningSince is { } since
        && (task.Status.State is not (TaskState.Failed or TaskState.Complete) || !TaskEnds.CountsAsFailure(task)
            || task.Meta.UpdatedAt - since >= Defaults.StableRun);

    /// <summary>Failure counts outlast a recovery, so they matter only if the latest run has crashed.</summary>
    private static bool CannotRecover(StateSnapshot state, ServiceTask desired, ServiceTask[] tasks)
    {
        if (Restarts.IsFinal(state, desired)
            || desired.Status is { IsRestarting: true, Restarts: >= Restarts.CrashLoop })
            return true;
        var latest = tasks.Where(t => HasWorked(t) || TaskEnds.CountsAsFailure(t)).MaxBy(t => t.Meta.CreatedAt);
        return desired.Restart?.Failures >= Restarts.CrashLoop && latest is not null && !HasWorked(latest);
    }

    private static DateTimeOffset LastChangeOf(StateSnapshot state, ServiceTask task) =>
        task.NodeId is { } id && state.Node(id) is { IsReady: false } node && node.Status.Since > task.Meta.UpdatedAt
            ? node.Status.Since
            : task.Meta.UpdatedAt;
}
