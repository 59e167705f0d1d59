using Orchestrator.Control.Services;

namespace Orchestrator.Control.Jobs;

/// <summary>
/// Detects the stalled runs of a scheduled job, which a newer run replaces. Otherwise they would pile up during an
/// outage, and all execute when it ends. Pure.
/// </summary>
internal static class StalledRuns
{
    /// <summary>A run is stalled if some unfinished tasks are waiting, and all the others are retries. Running
    /// retries count too, because tasks that keep failing are rarely all waiting at the same moment.</summary>
    public static bool IsStalled(TaskPlan plan, JobRun run)
    {
        var tasks = Unfinished(plan, run);
        return tasks.Exists(task => IsWaiting(plan, task))
            && tasks.TrueForAll(task => IsRetry(task) || IsWaiting(plan, task));
    }

    /// <summary>Whether all unfinished tasks of the run are waiting, so that a new run would not overlap it.</summary>
    public static bool IsIdle(TaskPlan plan, JobRun run) =>
        Unfinished(plan, run) is { Count: > 0 } tasks && tasks.TrueForAll(task => IsWaiting(plan, task));

    private static List<ServiceTask> Unfinished(TaskPlan plan, JobRun run) =>
        [.. plan.Active.Where(task => task.Run == run.Number && !Restarts.IsFinal(plan.State, task))];

    private static bool IsRetry(ServiceTask task) => task.Restart is { Failed: > 0 };

    /// <summary>The task waits for a retry, a dependency or a node.</summary>
    private static bool IsWaiting(TaskPlan plan, ServiceTask task) => task switch
    {
        { Status.State: > TaskState.Complete and < TaskState.Orphaned } => true, // ended without success
        { Desired: TaskState.Ready } when IsRetry(task) || plan.WaitReason is not null => true, // start is delayed
        // Unschedulable. A run that has completed some slots is exempt: the newer run may be using its resources.
        { NodeId: null, Status.Error.Length: > 0 } =>
            task.PinnedNode is not null || !plan.CompletedSlots.Any(slot => slot.Run == task.Run),
        _ => false,
    };
}
