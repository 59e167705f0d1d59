namespace Orchestrator.Control.Services;

/// <summary>A slot, or a global service's node, whose task failed and has not run stably since.</summary>
/// <param name="Newest">the current task; the failed one if there is no replacement</param>
/// <param name="Failed">the last failed task; null if it was pruned</param>
/// <param name="Failures">the number of consecutive failures</param>
/// <param name="RetryAt">when <see cref="Newest"/> may start; null if there is no replacement</param>
public sealed record FailingSlot(ServiceTask Newest, ServiceTask? Failed, int Failures, DateTimeOffset? RetryAt)
{
    public static IReadOnlyList<FailingSlot> Of(StateSnapshot state, ServiceId service, DateTimeOffset now) =>
    [
        .. state.TasksOf(service).Values.Select(task => Of(state, task, now)).OfType<FailingSlot>()
            .OrderByDescending(slot => slot.Failures).ThenBy(slot => slot.Newest.Key, StringComparer.Ordinal),
    ];

    /// <returns>null if the slot is healthy or has a newer task</returns>
    public static FailingSlot? Of(StateSnapshot state, ServiceTask task, DateTimeOffset now)
    {
        var earlierFailures = task.Restart?.Failures ?? 0;
        if (task.Status.State is TaskState.Failed or TaskState.Rejected)
            return Restarts.IsFinal(state, task)
                ? new FailingSlot(task, task, earlierFailures + 1, RetryAt: null)
                : null;
        var hasEnded = !task.IsDesiredToRun() || task.Status.State.IsTerminal();
        if (earlierFailures == 0 || hasEnded
            || (task.Status.State == TaskState.Running && now - task.Restart!.NotBefore >= Defaults.StableRun))
            return null;
        return new FailingSlot(task, state.ReplacedTaskOf(task), earlierFailures, task.Restart!.NotBefore);
    }
}
