namespace Orchestrator.Control.Scheduling.Explaining;

/// <summary>The unassigned tasks of one service revision.</summary>
/// <param name="Since">the creation time of the oldest task</param>
/// <param name="Reason">that task's last scheduling error; empty before the first attempt</param>
public sealed record PendingTasks(ServiceRevision Revision, int Count, DateTimeOffset Since, string Reason)
{
    public static IEnumerable<PendingTasks> Of(StateSnapshot state, ServiceId service) =>
        Grouped(state, state.TasksOf(service).Values.Where(state.IsUnscheduled));

    public static IEnumerable<PendingTasks> Of(StateSnapshot state) => Grouped(state, state.UnscheduledTasks);

    /// <summary>Longest pending first.</summary>
    private static IEnumerable<PendingTasks> Grouped(StateSnapshot state, IEnumerable<ServiceTask> tasks) =>
        from task in tasks
        group task by (task.ServiceId, task.Revision) into identical
        let revision = state.Revision(identical.Key.ServiceId, identical.Key.Revision)
        where revision is not null
        let oldest = identical.MinBy(task => (task.Meta.CreatedAt, task.Slot))
        let pending = new PendingTasks(revision, identical.Count(), oldest.Meta.CreatedAt, oldest.Status.Error)
        orderby pending.Since
        select pending;
}
