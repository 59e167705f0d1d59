using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Safety;

/// <summary>
/// Decides which of the <see cref="MemberServices"/> a stop waits for. Every wait is limited, because the services may
/// be unrelated. Pure.
/// </summary>
internal static class MemberOutages
{
    /// <summary>Since the last sign of a member's recovery, or since a drain began.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    /// <param name="task">of another member, which is to stop</param>
    /// <param name="serves">whether a task is ready, and is not stopped by the same decision</param>
    public static bool IsAwaited(
        StateSnapshot state, Service member, ServiceTask task, Func<ServiceTask, bool> serves, DateTimeOffset now)
    {
        var tasks = state.TasksOf(member.Id).Values.ToArray();
        var wanted = Array.FindAll(tasks, one => one.Desired <= TaskState.Complete);
        var isUpdating = member.UpdateStatus is { IsUnderWay: true, From: { } from } && from != member.TemplateRevision
            && !UpdateGate.Holds(state, member);
        // Without a health check, only the update's monitor period shows that the new version works.
        if (Array.Find(wanted, one => serves(one)) is { } ready)
            return isUpdating && ready.Revision == member.TemplateRevision;
        var worked = Array.FindAll(tasks, HasWorked);
        if (worked.Length == 0 || Array.Exists(wanted, one => IsHopeless(state, one, tasks)))
            return false;
        if (isUpdating && StartGate.ReasonToWait(state, member) is not null)
            return false; // it may be waiting for the service that is to stop
        var drain = NodeFitness.IsDrained(state, task) ? task.Eviction?.At ?? now : (DateTimeOffset?)null;
        if (drain is not null && worked.MaxBy(one => one.Meta.CreatedAt)!.NodeId == task.NodeId)
            return false; // it returns only after the drain
        if (Array.Exists(wanted, one => one.Suspension is not null))
            return true; // the hold's operation limits this wait
        var lastWorked = worked.Max(one => LastChangeOf(state, one));
        // A start that follows an unsuccessful one is no sign of recovery.
        var latest = wanted
            .Where(one => one.Status.State.HoldsResources() && !(one.Restart?.Attempts.LastOrDefault() > lastWorked))
            .Select(one => LastChangeOf(state, one)).Append(lastWorked).Max();
        var deadline = ServiceOptions.UpdateDeadline.Of(member.Spec);
        var patience = isUpdating && deadline > Patience ? deadline : Patience;
        return now < latest + patience || now < drain + Patience;
    }

    /// <summary>The same change would probably break this service too, and with it the quorum.</summary>
    /// <param name="since">when the service's own update began</param>
    /// <returns>a member that worked until its update failed; null if there is none</returns>
    public static Service? BrokenByUpdate(StateSnapshot state, Service service, DateTimeOffset since) =>
        MemberServices.OthersOf(state, service).FirstOrDefault(member => member.Meta.UpdatedAt >= since
            && HasFailedUpdate(member) && HasLostTask(state.TasksOf(member.Id).Values, since));

    /// <summary>Only this task shows that its member has worked, so the task history must keep it.</summary>
    /// <param name="slot">all tasks of its slot</param>
    public static bool IsLastToHaveWorked(StateSnapshot state, ServiceTask task, IEnumerable<ServiceTask> slot) =>
        state.Service(task.ServiceId) is { } service && MemberServices.IsCandidate(state, service)
        && slot.Where(HasWorked).MaxBy(one => one.Meta.CreatedAt)?.Id == task.Id
        && !MemberServices.OthersOf(state, service).IsEmpty;

    /// <summary>A running replacement proves nothing: without a health check, it serves between its crashes.</summary>
    private static bool HasLostTask(IEnumerable<ServiceTask> tasks, DateTimeOffset since) =>
        tasks.Any(task => task.Desired > TaskState.Complete && task.Meta.UpdatedAt >= since && HasWorked(task));

    private static bool HasFailedUpdate(Service member) =>
        member.UpdateStatus is { State: UpdateState.Paused, HasFailed: true } || Revisions.WasRolledBack(member);

    /// <summary>It was ready, and did not crash soon afterwards.</summary>
    private static bool HasWorked(ServiceTask task) => task.RunningSince is { } since
        && (task.Status.State is not (TaskState.Failed or TaskState.Complete) || !TaskEnds.Counts(task)
            || task.Meta.UpdatedAt - since >= Defaults.StableRun);

    /// <summary>The counts of failures outlast a recovery, so they matter only if the latest run has crashed.</summary>
    private static bool IsHopeless(StateSnapshot state, ServiceTask wanted, ServiceTask[] tasks)
    {
        if (Restarts.IsLast(state, wanted) || wanted.Status is { IsRestarting: true, Restarts: >= Restarts.CrashLoop })
            return true;
        var latest = tasks.Where(one => HasWorked(one) || TaskEnds.Counts(one)).MaxBy(one => one.Meta.CreatedAt);
        return wanted.Restart?.Failures >= Restarts.CrashLoop && latest is not null && !HasWorked(latest);
    }

    private static DateTimeOffset LastChangeOf(StateSnapshot state, ServiceTask task) =>
        task.NodeId is { } id && state.Node(id) is { IsReady: false } node && node.Status.Since > task.Meta.UpdatedAt
            ? node.Status.Since
            : task.Meta.UpdatedAt;
}
