namespace Orchestrator.Control.Autoscaling.Forecasting;

/// <summary>The time from the creation of a service's task to its readiness.</summary>
public static class TaskStartTime
{
    /// <summary>Assumed until a task of the service has been seen to start.</summary>
    public static readonly TimeSpan Default = TimeSpan.FromMinutes(1);

    /// <summary>The median over the service's tasks, else the value at its last scaling. Replacements are left out,
    /// because they first wait for a restart delay or for their predecessor.</summary>
    public static TimeSpan? Of(StateSnapshot state, ServiceId service)
    {
        var times = state.TasksOf(service).Values.Where(task => task is { RunningSince: not null, Restart: null })
            .Select(task => task.RunningSince!.Value - task.Meta.CreatedAt).Order().ToArray();
        return times.Length > 0 ? times[times.Length / 2] : state.AutoscalerOf(service)?.StartTime;
    }
}
