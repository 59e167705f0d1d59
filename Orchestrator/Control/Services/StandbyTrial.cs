using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Services;

/// <summary>
/// The leader's side of a trial with <see cref="Assignment.HasStandby"/>. A trial is the time that a new task must stay
/// ready, like Kubernetes' minReadySeconds. The old tasks keep running as standbys until a node reports that a new task
/// has passed its trial. They take over if the new version fails before that. Pure.
/// </summary>
public sealed class StandbyTrial
{
    /// <summary>The slots that have a standby and do not count against the parallelism.</summary>
    private readonly HashSet<TaskSlot> _extraSlots;

    private StandbyTrial(HashSet<TaskSlot> extraSlots) => _extraSlots = extraSlots;

    /// <returns>null unless a trial is in progress</returns>
    internal static StandbyTrial? Of(TaskPlan plan, Service service, int parallelism)
    {
        if (!UpdateTrials.UsesStandbys(plan.State, service))
            return null;
        var isNew = ServingByVersion(plan.Active, service);
        if (!IsUnproven(isNew))
            return null;
        var oldSlots = isNew[false].Select(task => task.SlotKey).ToHashSet();
        return new StandbyTrial(
        [
            .. isNew[true].OrderBy(task => task.RunningSince).Select(task => task.SlotKey)
                .Where(oldSlots.Contains).Take(parallelism),
        ]);
    }

    /// <summary>The serving tasks that the proxies use only if no other task can be reached.</summary>
    public static HashSet<TaskId> Standbys(StateSnapshot state, Service service)
    {
        if (!UpdateTrials.UsesStandbys(state, service))
            return [];
        var isNew = ServingByVersion(state.TasksOf(service.Id).Values, service);
        var replaced = isNew[true].Select(task => task.SlotKey).ToHashSet();
        return [.. isNew[false].Where(task => replaced.Contains(task.SlotKey)).Select(task => task.Id)];
    }

    /// <summary>The tasks that get requests only through the proxies, which can retry them on a standby.</summary>
    public static HashSet<TaskId> OnTrial(StateSnapshot state, Service service)
    {
        if (service.UpdateStatus is not { State: UpdateState.Updating or UpdateState.Paused })
            return [];
        var isNew = ServingByVersion(state.TasksOf(service.Id).Values, service);
        return IsUnproven(isNew) ? [.. isNew[true].Select(task => task.Id)] : [];
    }

    /// <summary>Whether the update may move past this slot. Limits the extra tasks to twice the parallelism.</summary>
    public bool AllowsNextSlot(TaskSlot slot) => _extraSlots.Contains(slot);

    /// <summary>Old tasks still serve, and no new task has passed its trial.</summary>
    private static bool IsUnproven(ILookup<bool, ServiceTask> isNew) =>
        isNew[false].Any() && isNew[true].All(task => task.Status.IsOnTrial);

    /// <returns>true for the tasks of the newest template</returns>
    private static ILookup<bool, ServiceTask> ServingByVersion(IEnumerable<ServiceTask> tasks, Service service) => tasks
        .Where(task => task is { Status.IsServing: true, Desired: <= TaskState.Complete })
        .ToLookup(task => task.Revision == service.TemplateRevision);
}
