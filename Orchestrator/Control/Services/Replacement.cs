using Orchestrator.Control.Nodes;

namespace Orchestrator.Control.Services;

/// <summary>Replaces tasks that have ended but are desired to run, and tasks that must leave their node.</summary>
internal static class Replacement
{
    public static void Apply(TaskPlan plan, UpdateProgress progress)
    {
        var replacements = progress.Replacements();
        foreach (var task in plan.Active)
        {
            if (task.Status.State.IsTerminal())
            {
                if (HasReplacement(progress, task, replacements))
                    plan.MarkShutdown(task);
                else
                    ReplaceEnded(plan, progress, task);
            }
            else if (progress.Revision.IsAbandoned(task)) // a new task that had not run yet when its update failed
            {
                // The slot returns to the previous revision with no delay.
                if (plan.TryStop(task, StopCause.Update)) // a disruption budget may reject the stop
                    CreateFor(plan, progress, task, RecordWithoutFailure(task, plan.Now) with { NotBefore = plan.Now });
            }
            else if (NodeEviction.MustLeave(plan, task))
            {
                var cause = NodeEviction.IsNodeLost(plan.State, task) ? StopCause.NodeLost : StopCause.ForcedDrain;
                var hasReplacement = HasReplacement(progress, task, replacements);
                if (plan.TryStop(task, cause) && !hasReplacement)
                    CreateFor(plan, progress, task, RecordWithoutFailure(task, plan.Now));
            }
            else if (task.Eviction is { IsGraceful: false }) // stops before its replacement runs
                Replace(plan, progress, task, RecordWithoutFailure(task, plan.Now));
        }
    }

    /// <summary>Whether an update or a move has created the task's replacement already.</summary>
    private static bool HasReplacement(
        UpdateProgress progress, ServiceTask task, Dictionary<TaskSlot, ServiceTask> replacements)
    {
        if (!progress.MustBeReplaced(task) || !replacements.TryGetValue(progress.SlotOf(task), out var next))
            return false;
        // Retrying a replacement can take minutes, so the old task must be restarted meanwhile.
        var isBeingRetried = progress.Update.IsRetrying && progress.Order.AwaitsStability(task, next);
        return !isBeingRetried;
    }

    /// <summary>Only the restart policy restarts a finished task, regardless of its node's state.</summary>
    private static void ReplaceEnded(TaskPlan plan, UpdateProgress progress, ServiceTask task)
    {
        if (task.Status.State == TaskState.Orphaned)
            Replace(plan, progress, task, RecordWithoutFailure(task, plan.Now));
        else if (Restarts.Next(task, Restarts.PolicyFor(plan.State, task)) is { } restart)
            Restart(plan, progress, task, restart);
    }

    private static void Restart(TaskPlan plan, UpdateProgress progress, ServiceTask task, RestartRecord restart)
    {
        // The restart delay is skipped if the replacement gets another node or another revision.
        if (NodeEviction.MustLeave(plan, task) || progress.Revision.OfSuccessor(task) != task.Revision)
            Replace(plan, progress, task, RecordWithoutFailure(task, plan.Now));
        else if (task.Status.State == TaskState.Rejected && restart.NotBefore > plan.Now)
            // A replacement would be prepared and rejected immediately, so its creation is delayed instead.
            plan.RequeueAt(restart.NotBefore);
        else
            Replace(plan, progress, task, restart);
    }

    /// <summary>Creates tasks for empty slots. Each starts once its predecessor has freed ports and volumes.</summary>
    public static void FillSlots(TaskPlan plan, IEnumerable<TaskSlot> slots, ulong revision)
    {
        var stopping = plan.Tasks.Where(task => !task.IsDesiredToRun() && task.Status.State.HoldsResources())
            .ToLookup(task => task.SlotKey);
        foreach (var slot in slots)
            plan.Create(slot, revision,
                stopping[slot].FirstOrDefault() is { } former ? RecordWithoutFailure(former, plan.Now) : null);
    }

    /// <summary>The record for a replacement without a failure: adds no delay and keeps the failure history.</summary>
    internal static RestartRecord RecordWithoutFailure(ServiceTask task, DateTimeOffset now) => new()
    {
        Replaces = task.Id,
        // A pending restart delay carries over.
        NotBefore = task.Restart is { } waiting && waiting.NotBefore > now ? waiting.NotBefore : now,
        Failures = task.Restart?.Failures ?? 0, // consecutive restarts, for the backoff
        Attempts = task.Restart?.Attempts ?? [], // restarts within the restart policy's window
        Failed = task.Restart?.Failed ?? 0, // only for jobs: the slot's failed tasks in this run
    };

    private static void Replace(TaskPlan plan, UpdateProgress progress, ServiceTask task, RestartRecord restart)
    {
        plan.MarkShutdown(task);
        CreateFor(plan, progress, task, restart);
    }

    /// <summary>Creates the replacement. It inherits the time at which an update failed in this slot, if any.</summary>
    internal static void CreateFor(TaskPlan plan, UpdateProgress progress, ServiceTask task, RestartRecord restart) =>
        plan.Create(task.SlotKey, progress.Revision.OfSuccessor(task),
            restart with { UpdateFailedAt = progress.Failures.FailureToRecord(task) });
}
