namespace Orchestrator.Control.Store;

public static class ServiceQueries
{
    /// <summary>The desired state is Ready, Running or Complete. The higher ones tell the task to stop.</summary>
    public static bool IsDesiredToRun(this ServiceTask task) => task.Desired <= TaskState.Complete;

    /// <summary>Only a job's tasks have run numbers, which start at 1.</summary>
    public static bool IsOfJob(this ServiceTask task) => task.Run != 0;

    /// <summary>The task that this one replaces; null if there is none, or if it has been deleted.</summary>
    public static ServiceTask? ReplacedTaskOf(this StateSnapshot state, ServiceTask task) =>
        task.Restart is { } restart ? state.Task(restart.Replaces) : null;

    /// <summary>The service's tasks that are desired to run. Some may not have started, or may have ended.</summary>
    public static IEnumerable<ServiceTask> ActiveTasksOf(this StateSnapshot state, ServiceId service) =>
        state.TasksOf(service).Values.Where(IsDesiredToRun);

    /// <summary>Whether the latest update or rollback changes the task template, and not only other settings.</summary>
    public static bool UpdateChangesTemplate(this Service service) =>
        service.UpdateStatus is { From: { } from } && from != service.TemplateRevision;

    public static bool UsesHostNetwork(this ServiceSpec spec) =>
        spec.Template.Networks.Any(attachment => attachment.Network == NodeNetworks.Host);
}
