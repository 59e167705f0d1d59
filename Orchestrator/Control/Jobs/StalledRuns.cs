using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Jobs;

/// <summary>Detects the runs of a scheduled job that make no progress, so that a newer run can replace them. Otherwise
/// they would pile up during an outage, and all execute when it ends. Pure.</summary>
internal static class StalledRuns
{
    /// <summary>A run is stalled if at least one task is blocked, and every unfinished task is blocked or is a retry.
    /// Retries may be running, because tasks that keep failing are rarely all blocked at the same moment.</summary>
    public static bool IsStalled(TaskPlan plan, JobRun run)
    {
        var tasks = Unfinished(plan, run);
        return tasks.Exists(task => IsBlocked(plan, task))
            && tasks.TrueForAll(task => IsRetry(task) || IsBlocked(plan, task));
    }

    /// <summary>Whether all unfinished tasks of the run are blocked, so that a new run would not overlap it.</summary>
    public static bool IsIdle(TaskPlan plan, JobRun run) =>
        Unfinished(plan, run) is { Count: > 0 } tasks && tasks.TrueForAll(task => IsBlocked(plan, task));

    /// <summary>The newest run has waited for this one, and waits no longer because its task is stuck, as on a failed
    /// pull. That task must not start later, beside the newest run or after it.</summary>
    public static bool IsOvertaken(TaskPlan plan, Service service, JobRun run)
    {
        if (service.AwaitedTasks.IsEmpty || !run.IsActive || run.Number == service.Job!.LastRun)
            return false;
        var tasks = plan.Tasks.Where(task => task.Run == run.Number).ToList();
        return tasks.Exists(task => service.AwaitedTasks.Contains(task.Id) && task.Status.State != TaskState.Complete)
            && !tasks.Exists(task => OneShots.IsInProgress(plan.State, task));
    }

    private static List<ServiceTask> Unfinished(TaskPlan plan, JobRun run) =>
        [.. plan.Active.Where(task => task.Run == run.Number && !Restarts.IsFinal(plan.State, task))];

    private static bool IsRetry(ServiceTask task) => task.Restart is { Failed: > 0 };

    /// <summary>The task has failed, or waits for its retry delay, a dependency or a node.</summary>
    private static bool IsBlocked(TaskPlan plan, ServiceTask task) => task switch
    {
        { Status.State: > TaskState.Complete and < TaskState.Orphaned } => true, // ended without success
        { Desired: TaskState.Ready } when IsRetry(task) || plan.WaitReason is not null => true, // start is delayed
        // An unschedulable task of a partly completed run may only be waiting for resources that a newer run holds, so
        // it does not count. The task of a global job, which is pinned to a node, always counts.
        { NodeId: null, Status.Error.Length: > 0 } =>
            task.PinnedNode is not null || !plan.CompletedSlots.Any(slot => slot.Run == task.Run),
        _ => false,
    };
}
