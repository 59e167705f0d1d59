using Orchestrator.Control.Nodes;

namespace Orchestrator.Control.Services;

/// <summary>
/// Replaces tasks that have ended but are desired to run, and tasks that must leave their node. A task needs no
/// replacement if it has a successor: a new task that an update or a move has already created for its slot.
/// </summary>
internal static class Replacement
{
    public static void Apply(TaskPlan plan, UpdateProgress progress)
    {
        var replacements = progress.Replacements();
        foreach (var task in plan.Active)
        {
            var hasReplacement = progress.MustBeReplaced(task)
                && replacements.TryGetValue(progress.SlotOf(task), out var next)
                && !progress.RestartsDuringRetry(task, next);
            if (task.Status.State.IsTerminal())
            {
                if (hasReplacement)
                    plan.MarkShutdown(task);
                else
                    ReplaceEnded(plan, progress, task);
            }
            else if (progress.IsAbandonedTask(task))
            {
                // The update has failed. The slot returns to the previous template, without the failed one's delay.
                if (plan.TryStop(task, StopCause.Update))
                    CreateFor(plan, progress, task, RecordWithoutFailure(task, plan.Now) with { NotBefore = plan.Now });
            }
            else if (NodeEviction.MustLeave(plan, task))
            {
                var cause = NodeEviction.IsNodeLost(plan.State, task) ? StopCause.NodeLost : StopCause.ForcedDrain;
                if (plan.TryStop(task, cause) && !hasReplacement)
                    CreateFor(plan, progress, task, RecordWithoutFailure(task, plan.Now));
            }
            else if (task.Eviction is { IsGraceful: false }) // does not wait for a successor
                Replace(plan, progress, task, RecordWithoutFailure(task, plan.Now));
        }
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
        // A different template did not cause this failure, so it skips the restart delay.
        if (NodeEviction.MustLeave(plan, task) || progress.RevisionFor(task) != task.Revision)
            Replace(plan, progress, task, RecordWithoutFailure(task, plan.Now));
        else if (task.Status.State == TaskState.Rejected && restart.NotBefore > plan.Now)
            // A replacement would be prepared and rejected immediately, so its creation is delayed instead.
            plan.RequeueAt(restart.NotBefore);
        else
            Replace(plan, progress, task, restart);
    }

    /// <summary>Creates tasks for empty slots. Each starts once its predecessor has freed ports and volumes.</summary>
    public static void FillSlots(TaskPlan plan, IEnumerable<TaskSlot> slots, ulong template)
    {
        var stopping = plan.Tasks.Where(task => task.Desired > TaskState.Complete && task.Status.State.HoldsResources())
            .ToLookup(task => task.SlotKey);
        foreach (var slot in slots)
            plan.Create(slot, template,
                stopping[slot].FirstOrDefault() is { } former ? RecordWithoutFailure(former, plan.Now) : null);
    }

    /// <summary>The record for a replacement without a failure: adds no delay and keeps the failure history.</summary>
    internal static RestartRecord RecordWithoutFailure(ServiceTask task, DateTimeOffset now) => new()
    {
        Replaces = task.Id,
        // A pending restart delay carries over.
        NotBefore = task.Restart is { } waiting && waiting.NotBefore > now ? waiting.NotBefore : now,
        Failures = task.Restart?.Failures ?? 0,
        Attempts = task.Restart?.Attempts ?? [],
        Failed = task.Restart?.Failed ?? 0,
    };

    private static void Replace(TaskPlan plan, UpdateProgress progress, ServiceTask task, RestartRecord restart)
    {
        plan.MarkShutdown(task);
        CreateFor(plan, progress, task, restart);
    }

    internal static void CreateFor(TaskPlan plan, UpdateProgress progress, ServiceTask task, RestartRecord restart) =>
        plan.Create(
            task.SlotKey, progress.RevisionFor(task), restart with { UpdateFailedAt = progress.FailureToRecord(task) });
}
