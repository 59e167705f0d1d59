using Orchestrator.Control.Nodes;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Services;

/// <summary>Reconciles a held one-shot (<see cref="OneShotStatus.IsHeld"/>). It gets no new task. A task in progress
/// may finish, because a stop would leave a migration half applied.</summary>
internal static class HeldTasks
{
    public static void Apply(TaskPlan plan)
    {
        foreach (var task in plan.Active.Where(task => task.Status.State != TaskState.Complete))
            if (task.Status.State.IsTerminal() || task.Eviction is { IsGraceful: false })
                plan.MarkShutdown(task);
            else if (!OneShots.IsInProgress(plan.State, task))
                plan.TryStop(task, StopCause.RunEnded);
            else if (NodeEviction.MustLeave(plan, task))
                plan.TryStop(task, StopCause.ForcedDrain);
    }
}
