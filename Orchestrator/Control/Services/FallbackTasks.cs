using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Services;

/// <summary>
/// Keeps an update's old tasks running as fallbacks (<see cref="Assignment.HasFallback"/>) until a new task has stayed
/// ready for its min-ready period (Kubernetes' minReadySeconds). They take over if the new version fails first. Pure.
/// </summary>
public sealed class FallbackTasks
{
    /// <summary>Slots with both an old and a new task that do not count against the update's parallelism.</summary>
    private readonly HashSet<TaskSlot> _extraSlots;

    private FallbackTasks(HashSet<TaskSlot> extraSlots) => _extraSlots = extraSlots;

    /// <returns>null unless a min-ready period is in progress</returns>
    internal static FallbackTasks? Of(TaskPlan plan, Service service, int parallelism)
    {
        if (!MinReadyPeriods.UsesFallbacks(plan.State, service))
            return null;
        var servingByIsNew = ServingByVersion(plan.Active, service);
        if (!IsAwaitingMinReady(servingByIsNew))
            return null;
        var oldSlots = servingByIsNew[false].Select(task => task.SlotKey).ToHashSet();
        return new FallbackTasks(
        [
            .. servingByIsNew[true].OrderBy(task => task.RunningSince).Select(task => task.SlotKey)
                .Where(oldSlots.Contains).Take(parallelism),
        ]);
    }

    /// <summary>The old tasks whose slot has a serving new task. Proxies use them only as a last resort.</summary>
    public static HashSet<TaskId> Fallbacks(StateSnapshot state, Service service)
    {
        if (!MinReadyPeriods.UsesFallbacks(state, service))
            return [];
        var servingByIsNew = ServingByVersion(state.TasksOf(service.Id).Values, service);
        var replaced = servingByIsNew[true].Select(task => task.SlotKey).ToHashSet();
        return [.. servingByIsNew[false].Where(task => replaced.Contains(task.SlotKey)).Select(task => task.Id)];
    }

    /// <summary>The new tasks that get requests only through the proxies, which can retry on a fallback.</summary>
    public static HashSet<TaskId> AwaitingMinReady(StateSnapshot state, Service service)
    {
        if (service.UpdateStatus is not { State: UpdateState.Updating or UpdateState.Paused })
            return [];
        var servingByIsNew = ServingByVersion(state.TasksOf(service.Id).Values, service);
        return IsAwaitingMinReady(servingByIsNew) ? [.. servingByIsNew[true].Select(task => task.Id)] : [];
    }

    /// <summary>Whether the update may start another slot while this one runs both its old and its new task.</summary>
    /// <remarks>True for at most <c>parallelism</c> slots, which limits the extra tasks to twice that number.</remarks>
    public bool AllowsNextSlot(TaskSlot slot) => _extraSlots.Contains(slot);

    /// <summary>Old tasks still serve, and no new task has completed its min-ready period.</summary>
    private static bool IsAwaitingMinReady(ILookup<bool, ServiceTask> servingByIsNew) =>
        servingByIsNew[false].Any() && servingByIsNew[true].All(task => task.Status.AwaitsMinReady);

    /// <returns>the serving tasks: those of the newest template under the key true, older ones under false</returns>
    private static ILookup<bool, ServiceTask> ServingByVersion(IEnumerable<ServiceTask> tasks, Service service) => tasks
        .Where(task => task is { Status.IsServing: true, Desired: <= TaskState.Complete })
        .ToLookup(task => task.Revision == service.TemplateRevision);
}
