using Orchestrator.Control.Gateway;

namespace Orchestrator.Control.Services;

/// <summary>Keeps an update's old tasks running until a new task has stayed ready for its min-ready period (Kubernetes'
/// minReadySeconds). If the new version fails before that, these fallbacks take over. Pure.</summary>
/// <param name="doneSlots">the slots that the update treats as done, although their old task is still running</param>
public sealed class FallbackTasks(HashSet<TaskSlot> doneSlots)
{
    /// <returns>null unless a min-ready period is in progress</returns>
    internal static FallbackTasks? Of(TaskPlan plan, Service service, int parallelism)
    {
        if (!MinReadyPeriods.UsesFallbacks(service))
            return null;
        var (oldTasks, newTasks) = ServingTasks(plan.Active, service);
        if (!IsAwaitingMinReady(oldTasks, newTasks))
            return null;
        var oldSlots = oldTasks.Select(task => task.SlotKey).ToHashSet();
        var newSlots = newTasks.OrderBy(task => task.RunningSince).Select(task => task.SlotKey);
        return new FallbackTasks([.. newSlots.Where(oldSlots.Contains).Take(parallelism)]);
    }

    /// <summary>The old tasks whose slot has a serving new task. Proxies use them only as a last resort.</summary>
    public static HashSet<TaskId> Fallbacks(StateSnapshot state, Service service)
    {
        if (!MinReadyPeriods.UsesFallbacks(service))
            return [];
        var (oldTasks, newTasks) = ServingTasks(state.TasksOf(service.Id).Values, service);
        var newSlots = newTasks.Select(task => task.SlotKey).ToHashSet();
        return [.. oldTasks.Where(task => newSlots.Contains(task.SlotKey)).Select(task => task.Id)];
    }

    /// <summary>The new tasks that get requests only through the proxies, which can retry on a fallback.</summary>
    public static HashSet<TaskId> AwaitingMinReady(StateSnapshot state, Service service)
    {
        if (service.UpdateStatus is not { State: UpdateState.Updating or UpdateState.Paused })
            return [];
        var (oldTasks, newTasks) = ServingTasks(state.TasksOf(service.Id).Values, service);
        return IsAwaitingMinReady(oldTasks, newTasks) ? [.. newTasks.Select(task => task.Id)] : [];
    }

    /// <summary>Whether the update may start another slot while this one runs both its old and its new task.</summary>
    /// <remarks>True for one batch of <c>parallelism</c> slots, so at most two batches run both tasks.</remarks>
    public bool AllowsNextSlot(TaskSlot slot) => doneSlots.Contains(slot);

    private static bool IsAwaitingMinReady(IEnumerable<ServiceTask> oldTasks, IEnumerable<ServiceTask> newTasks) =>
        oldTasks.Any() && newTasks.All(task => task.Status.AwaitsMinReady);

    private static (IEnumerable<ServiceTask> Old, IEnumerable<ServiceTask> New) ServingTasks(
        IEnumerable<ServiceTask> tasks, Service service)
    {
        var byIsNew = tasks.Where(task => task.Status.IsServing && task.IsDesiredToRun())
            .ToLookup(task => task.Revision == service.TemplateRevision);
        return (Old: byIsNew[false], New: byIsNew[true]);
    }
}
