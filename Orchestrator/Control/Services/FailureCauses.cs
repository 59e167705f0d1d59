namespace Orchestrator.Control.Services;

/// <summary>Selects the tasks that show why services do not converge. Pure.</summary>
public static class FailureCauses
{
    /// <summary>The latest failure of each service, and of each service that one of them waits for.</summary>
    public static IEnumerable<ServiceTask> Of(StateSnapshot state, IEnumerable<Service> services, DateTimeOffset now)
    {
        var (pending, seen) = (new Queue<Service>(services), new HashSet<ServiceId>());
        while (pending.TryDequeue(out var service))
        {
            if (!seen.Add(service.Id))
                continue;
            var failures = OfFailingSlots(state, service, now).Concat(OfUpdateOrJobRun(state, service));
            if (failures.MaxBy(task => task.Meta.UpdatedAt) is { } latest)
                yield return latest;
            foreach (var other in AwaitedServices(state, service))
                pending.Enqueue(other);
        }
    }

    /// <summary>The task is still active, but a probe fails or one of its containers is being restarted.</summary>
    public static bool IsDegraded(ServiceTask task) =>
        task is { Desired: <= TaskState.Complete, Status.State: TaskState.Starting or TaskState.Running }
        && task.Status.Details.Kind is TaskErrorKind.NotReady or TaskErrorKind.Restarting;

    /// <summary>The task fails a check, and its service keeps it running instead of replacing it.</summary>
    public static bool IsKeptUnhealthy(StateSnapshot state, ServiceTask task) =>
        IsDegraded(task) && ServiceOptions.KeepsUnhealthy.Of(state.SpecOf(task));

    /// <returns>the init container or sidecar that the task's error is about; null for the main container</returns>
    public static string? ContainerOf(ServiceTask task) =>
        task.Status.Details.Container is { Length: > 0 } name ? name : null;

    /// <summary>Failed tasks of the current spec and job run, in slots (replicas) that have not recovered.</summary>
    private static IEnumerable<ServiceTask> OfFailingSlots(StateSnapshot state, Service service, DateTimeOffset now)
    {
        var (upToDate, currentRun) = (new UpToDate(state, service), service.Job?.Newest?.Number ?? 0);
        return state.ActiveTasksOf(service.Id)
            .Select(task => FailedTaskOrPredecessor(state, task, now)).OfType<ServiceTask>()
            .Where(cause => upToDate.Includes(cause) && cause.Run == currentRun);
    }

    private static ServiceTask? FailedTaskOrPredecessor(StateSnapshot state, ServiceTask task, DateTimeOffset now)
    {
        if (IsDegraded(task) || HasFailed(state, task))
            return task;
        var predecessor = FailingSlot.Of(state, task, now)?.Failed; // null unless the slot has crashed recently
        // An exit with code 0 is not a crash, so also check the predecessor of any task that is being restarted.
        if (predecessor is null && task.Status.State < TaskState.Running)
            predecessor = state.ReplacedTaskOf(task);
        return predecessor is not null && HasFailed(state, predecessor) ? predecessor : null;
    }

    /// <summary>Failed tasks of the latest update or job run. They may have no replacement of the same revision, so
    /// <see cref="OfFailingSlots"/> can miss them.</summary>
    private static IEnumerable<ServiceTask> OfUpdateOrJobRun(StateSnapshot state, Service service)
    {
        var failed = state.TasksOf(service.Id).Values.Where(task => HasFailed(state, task));
        if (service.Job?.Newest is { Outcome: JobOutcome.Failed } run)
            return failed.Where(task => task.Run == run.Number);
        if (service.UpdateStatus is not { State: not UpdateState.Completed } update)
            return [];
        // Report only automatic rollbacks. Unlike manual ones, they leave the service without a previous revision.
        // During a rollback, From is the revision that has failed.
        if (update.State is UpdateState.RollbackStarted or UpdateState.RollbackCompleted)
            return failed.Where(task => service.PreviousRevision is null && task.Revision == update.From);
        return failed.Where(
            task => task.Revision == service.TemplateRevision && task.Meta.CreatedAt >= update.StartedAt);
    }

    private static bool HasFailed(StateSnapshot state, ServiceTask task) =>
        task.Status.State is TaskState.Failed or TaskState.Rejected
        || (task.Status.State == TaskState.Complete // exit code 0 is a failure if the task is restarted
            && Restarts.Next(task, Restarts.PolicyFor(state, task)) is not null);

    /// <summary>The dependencies if the service cannot start yet; otherwise the jobs that its update awaits.</summary>
    private static IEnumerable<Service> AwaitedServices(StateSnapshot state, Service service) =>
        StartGate.ReasonToWait(state, service) is null
            ? JobDependencies.AwaitedBy(state, service)
            : ServiceOptions.DependsOn.Of(service.Spec)
                .Select(dependency => state.In(service.Namespace).ResolveService(dependency.Service)).OfType<Service>();
}
