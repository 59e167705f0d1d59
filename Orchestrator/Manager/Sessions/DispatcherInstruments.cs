using System.Diagnostics.Metrics;

namespace Orchestrator.Manager.Sessions;

internal static class DispatcherInstruments
{
    public static readonly UpDownCounter<long> Sessions = Instruments.Gauge(
        "swarmnet_dispatcher_sessions", "Nodes that have a session with this leader");

    public static readonly UpDownCounter<long> WaitingReports = Instruments.Gauge(
        "swarmnet_dispatcher_waiting_reports", "Node status reports waiting to be written");

    private static readonly Counter<long> Statuses = Instruments.Count(
        "swarmnet_dispatcher_statuses_total", "Task status updates written on behalf of nodes");

    private static readonly Histogram<double> SchedulingDelay = Instruments.DurationHistogram(
        "swarm_dispatcher_scheduling_delay_seconds",
        "Scheduling delay is the time a task takes to go from NEW to RUNNING state.");

    /// <param name="before">the state that the changes were decided on</param>
    /// <param name="written">the committed task changes</param>
    public static void CountStatuses(StateSnapshot before, ImmutableArray<Change> written)
    {
        Statuses.Add(written.Length);
        foreach (var change in written)
            if (change.Value is ServiceTask { Status.State: TaskState.Running } task
                && before.Task(task.Id) is { Status.State: < TaskState.Running })
                SchedulingDelay.Record((task.Meta.UpdatedAt - task.Meta.CreatedAt).TotalSeconds);
    }
}
