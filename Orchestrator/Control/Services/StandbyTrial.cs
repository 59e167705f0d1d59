using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Services;

/// <summary>
/// The trial period of a new version that has a health check. New tasks receive requests as soon as they are healthy.
/// Until one of them has run for the whole period, the old tasks keep running as standbys, which take over if the new
/// version crashes. Pure.
/// </summary>
internal sealed class StandbyTrial
{
    /// <summary>The slots that have a standby and do not count against the parallelism.</summary>
    private readonly HashSet<TaskSlot> _extraSlots;

    private StandbyTrial(HashSet<TaskSlot> extraSlots) => _extraSlots = extraSlots;

    /// <returns>null unless a trial is in progress</returns>
    public static StandbyTrial? Of(TaskPlan plan, Service service, int parallelism)
    {
        if (!UpdateTrials.UsesStandbys(plan.State, service))
            return null;
        var isNew = plan.Wanted.Where(task => task.Status.Serves)
            .ToLookup(task => task.Revision == service.TemplateRevision);
        var end = isNew[true].Min(task => task.RunningSince) + UpdateTrials.LengthOf(service);
        if (!isNew[false].Any() || end is null || end <= plan.Now)
            return null;
        plan.WakeAt(end.Value);
        var oldSlots = isNew[false].Select(task => task.Place).ToHashSet();
        return new StandbyTrial(
        [
            .. isNew[true].OrderBy(task => task.RunningSince).Select(task => task.Place)
                .Where(oldSlots.Contains).Take(parallelism),
        ]);
    }

    /// <summary>The serving tasks that the proxies use only if no other task can be reached.</summary>
    public static HashSet<TaskId> Standbys(StateSnapshot state, Service service)
    {
        if (!UpdateTrials.UsesStandbys(state, service))
            return [];
        var isNew = state.TasksOf(service.Id).Values
            .Where(task => task is { Status.Serves: true, Desired: <= TaskState.Complete })
            .ToLookup(task => task.Revision == service.TemplateRevision);
        var replaced = isNew[true].Select(task => task.Place).ToHashSet();
        return [.. isNew[false].Where(task => replaced.Contains(task.Place)).Select(task => task.Id)];
    }

    /// <summary>Whether the update may move past this slot. Limits the extra tasks to twice the parallelism.</summary>
    public bool AllowsNextSlot(TaskSlot slot) => _extraSlots.Contains(slot);
}
