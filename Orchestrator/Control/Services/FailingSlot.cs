using Orchestrator.Control.Store;

namespace Orchestrator.Control.Services;

/// <summary>A slot of a service, or its place on a node, whose task has failed and has not run well since.</summary>
/// <param name="Newest">the task that is there now; the failed one itself, when no other follows</param>
/// <param name="Failed">the last that failed; null when it is kept no more</param>
/// <param name="Times">in a row</param>
/// <param name="Again">when <see cref="Newest"/> may start; null when no other follows</param>
internal sealed record FailingSlot(ServiceTask Newest, ServiceTask? Failed, int Times, DateTimeOffset? Again)
{
    /// <summary>Who failed most often comes first.</summary>
    public static IReadOnlyList<FailingSlot> Of(StateSnapshot state, ServiceId service, DateTimeOffset now) =>
    [
        .. state.TasksOf(service).Values.Select(task => Of(state, task, now)).OfType<FailingSlot>()
            .OrderByDescending(slot => slot.Times).ThenBy(slot => slot.Newest.Key, StringComparer.Ordinal),
    ];

    /// <returns>null when its slot is well, or has a newer task</returns>
    public static FailingSlot? Of(StateSnapshot state, ServiceTask task, DateTimeOffset now)
    {
        var before = task.Restart?.Failures ?? 0;
        if (task.Status.State is TaskState.Failed or TaskState.Rejected)
            return Restarts.IsLast(state, task) ? new FailingSlot(task, task, before + 1, Again: null) : null;
        if (before == 0 || task.Desired > TaskState.Complete || task.Status.State.IsTerminal()
            || (task.Status.State == TaskState.Running && now - task.Restart!.NotBefore >= Defaults.StableRun))
            return null;
        return new FailingSlot(task, state.Task(task.Restart!.Replaces), before, task.Restart.NotBefore);
    }
}
