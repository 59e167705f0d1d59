using Orchestrator.Control.Secrets;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Services;

/// <summary>Blocks a service's update while one of these conditions holds. Nothing is stored. Pure.
/// 1. A job in the service's <c>depends_on</c> has not completed its new run.
/// 2. A job or migration that an earlier deployment started (a one-shot) still runs. This also blocks a rollback.
/// 3. The service is about to be pruned.</summary>
public static class UpdateGate
{
    public static bool IsBlocked(StateSnapshot state, Service service) => AwaitedJobs(state, service).Any()
        || DescribeEarlierRun(state, service) is not null || AwaitsPruning(service);

    /// <summary>The status for clients. If a job has failed, it is Paused, so that clients stop waiting.</summary>
    public static UpdateStatus? StatusOf(StateSnapshot state, Service service)
    {
        if (DescribeEarlierRun(state, service) is { } reason)
            return service.UpdateStatus!.WithMessage($"update waits for {reason}", UpdateReason.Held);
        // A failed job is reported before one that is still running.
        if (AwaitedJobs(state, service).MaxBy(job => OutcomeOf(state, job, service) != JobOutcome.Active)
            is not { } awaited)
            return WithStopDelayReason(state, service);
        var name = awaited.Spec.Name;
        if (OutcomeOf(state, awaited, service) == JobOutcome.Active)
            return service.UpdateStatus!.WithMessage($"update waits for {name} to complete", UpdateReason.Held);
        var paused = service.UpdateStatus!.WithMessage(
            $"update paused due to failure of {name}; it continues when a new run of {name} completes");
        return paused with { State = UpdateState.Paused, HasFailed = true, Canary = 0 };
    }

    /// <summary>The jobs that the update waits for. Only an update that changes the task template waits.</summary>
    public static IEnumerable<Service> AwaitedJobs(StateSnapshot state, Service service) =>
        IsUpdatingTemplate(service) && ServiceOptions.DependsOn.IsSet(service.Spec)
            ? RequiredJobs(state, service).Where(job => OutcomeOf(state, job, service) != JobOutcome.Complete)
            : [];

    public static bool HasFailed(StateSnapshot state, Service job) =>
        (job.Job is { } status ? status.Newest?.Outcome : OutcomeOfTasks(state, job)) == JobOutcome.Failed;

    /// <summary>Pauses the updates that wait for a job that is being removed, which would otherwise continue.</summary>
    public static IEnumerable<Change> PauseDependentsOf(StateSnapshot state, Service job, DateTimeOffset now) =>
        from service in state.In(job.Namespace).Services.Values
        where service.Id != job.Id && AwaitedJobs(state, service).Any(awaited => awaited.Id == job.Id)
        let paused = service.UpdateStatus!.WithMessage($"update paused, because {job.Spec.Name} was removed unfinished")
        select Change.Update(service with
        {
            Meta = service.Meta.Touched(now),
            UpdateStatus = paused with { State = UpdateState.Paused, HasFailed = true, Canary = 0 },
        });

    /// <summary>Includes the jobs of a job, and those that hold a dependency's update, as Compose does.</summary>
    private static List<Service> RequiredJobs(StateSnapshot state, Service service)
    {
        var (jobs, seen, pending) = (new List<Service>(), new HashSet<ServiceId>(), new Stack<Service>([service]));
        while (pending.TryPop(out var next))
            foreach (var dependency in ServiceOptions.DependsOn.Of(next.Spec))
            {
                if (state.In(service.Namespace).ResolveService(dependency.Service) is not { } other)
                    continue;
                var isJob = dependency.Condition == StartCondition.Completed;
                if (isJob)
                    jobs.Add(other);
                if ((isJob || IsUpdatingTemplate(other)) && seen.Add(other.Id))
                    pending.Push(other);
            }
        return jobs;
    }

    private static bool IsUpdatingTemplate(Service service) =>
        service.UpdateStatus is { State: UpdateState.Updating, From: { } old } && old != service.TemplateRevision;

    /// <summary>A deployment has removed the service from its stack. The service keeps its old tasks, which serve its
    /// HTTP routes until another service takes them over.</summary>
    private static bool AwaitsPruning(Service service) =>
        service is { FormerRoutes.IsPruned: true, UpdateStatus.State: UpdateState.Updating };

    private static string? DescribeEarlierRun(StateSnapshot state, Service service) =>
        service.UpdateStatus is { IsInProgress: true } ? OneShots.AwaitedBy(state, service) : null;

    private static UpdateStatus? WithStopDelayReason(StateSnapshot state, Service service)
    {
        if (service.UpdateStatus is not { IsInProgress: true } status
            || new BlockedStops(state).ReasonUpdateIsBlocked(service) is not { } reason)
            return service.UpdateStatus;
        var wait = $"waits for a task that cannot stop yet: {reason}";
        // Clients of version 0.4 recognize a blocked update by the words "update waits for".
        return status.State == UpdateState.Updating
            ? status.WithMessage($"update {wait}", UpdateReason.Held)
            : status.WithMessage($"{status.Message}; rollback {wait}");
    }

    /// <summary>The last manual run (no DueAt) decides. A later scheduled run counts only if it succeeds.</summary>
    private static JobOutcome OutcomeOf(StateSnapshot state, Service service, Service dependent)
    {
        if (service.Job is not { } job)
            return WasRolledBackFor(state, dependent, service) ? JobOutcome.Failed : OutcomeOfTasks(state, service);
        var decisiveRun = job.Runs.LastOrDefault(run => run.DueAt is null || run.Outcome == JobOutcome.Complete);
        return decisiveRun?.Outcome ?? JobOutcome.Complete;
    }

    /// <summary>The restored template completes, but the dependent's update needs the new one. An automatic rollback
    /// clears PreviousRevision, and also holds later updates.</summary>
    private static bool WasRolledBackFor(StateSnapshot state, Service dependent, Service job) =>
        job.UpdateStatus is { State: UpdateState.RollbackStarted or UpdateState.RollbackCompleted } rollback
        && (job.PreviousRevision is null || rollback.StartedAt > ReleaseTimeOf(state, dependent));

    /// <summary>When the pending version was deployed. A later secret rotation only restarts its update.</summary>
    private static DateTimeOffset? ReleaseTimeOf(StateSnapshot state, Service service)
    {
        var status = service.UpdateStatus!;
        if (state.Revision(service.Id, status.From ?? 0) is { } running
            && FileVersions.AreSameRelease(running.Spec, service.Spec))
            return status.StartedAt;
        return state.RevisionsOf(service.Id).Reverse()
            .TakeWhile(revision => FileVersions.AreSameRelease(revision.Spec, service.Spec))
            .LastOrDefault()?.Meta.CreatedAt ?? status.StartedAt;
    }

    /// <summary>Compose files often describe a job as an ordinary service that is not restarted.</summary>
    private static JobOutcome OutcomeOfTasks(StateSnapshot state, Service service)
    {
        var desiredToRun = state.TasksOf(service.Id).Values.Where(task => task.Desired <= TaskState.Complete).ToList();
        if (desiredToRun.Count == 0)
            return IsScaledToZero(state, service) ? JobOutcome.Complete : JobOutcome.Active;
        var current = desiredToRun.FindAll(new UpToDate(state, service).Includes);
        if (current.Count(task => task.Status.State == TaskState.Complete) == desiredToRun.Count)
            return JobOutcome.Complete;
        var hasFailed = service.UpdateStatus is { HasFailed: true }
            || current.Exists(task => task.Status.State != TaskState.Complete && Restarts.IsFinal(state, task));
        return hasFailed ? JobOutcome.Failed : JobOutcome.Active;
    }

    private static bool IsScaledToZero(StateSnapshot state, Service service) =>
        service.Spec.Mode.Kind == ModeKind.Replicated && state.ReplicasOf(service) == 0;
}
