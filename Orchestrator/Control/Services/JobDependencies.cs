using Orchestrator.Control.Safety;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Services;

/// <summary>Finds the jobs, such as migrations, that must complete before a service is updated. Pure.</summary>
/// <remarks>Here, a job is any service that a <c>depends_on</c> awaits with the condition "completed". It need not have
/// the mode of a job, because Compose files often describe one as an ordinary service that is not restarted.</remarks>
internal static class JobDependencies
{
    /// <summary>The jobs that the update still waits for. Only an update of the task template waits.</summary>
    public static IEnumerable<Service> AwaitedBy(StateSnapshot state, Service service) =>
        IsUpdatingTemplate(service) && ServiceOptions.DependsOn.IsSet(service.Spec)
            ? RequiredJobs.Of(state, service).Where(job => OutcomeFor(state, job, service) != JobOutcome.Complete)
            : [];

    /// <summary>The services whose updates still wait for this job.</summary>
    public static IEnumerable<Service> UpdatesAwaiting(StateSnapshot state, Service job)
    {
        var mayBeAwaited = Dependents.Of(state, job).Any(dependent => ServiceOptions.DependsOn.Of(dependent.Spec)
            .Any(dependency => dependency.Condition == StartCondition.Completed));
        return mayBeAwaited // most services are not, and the search visits the whole namespace
            ? state.In(job.Namespace).Services.Values
                .Where(service => service.Id != job.Id && AwaitedBy(state, service).Any(other => other.Id == job.Id))
            : [];
    }

    /// <summary>The job's outcome, as far as the dependent service's update is concerned.</summary>
    public static JobOutcome OutcomeFor(StateSnapshot state, Service job, Service dependent)
    {
        if (job.IsHeld)
            return JobOutcome.Complete;
        if (job.Job is not { } status)
            return WasRolledBackFor(state, job, dependent) ? JobOutcome.Failed : OutcomeOfTasks(state, job);
        // The last run that was not scheduled (no DueAt) decides. A later scheduled run counts only if it succeeds.
        var decisiveRun = status.Runs.LastOrDefault(run => run.DueAt is null || run.Outcome == JobOutcome.Complete);
        return decisiveRun?.Outcome ?? JobOutcome.Complete;
    }

    public static bool HasFailed(StateSnapshot state, Service job) => !job.IsHeld
        && (job.Job is { } status ? status.Newest?.Outcome : OutcomeOfTasks(state, job)) == JobOutcome.Failed;

    /// <summary>Whether a dependent's update still waits for a version that the job was rolled back from. An update of
    /// the job would hide that rollback, and its earlier version would then release the dependent.</summary>
    public static bool IsRolledBackUnderDependent(StateSnapshot state, Service job) => OneShots.DependentsOf(state, job)
        .Any(dependent => IsUpdatingTemplate(dependent) && WasRolledBackFor(state, job, dependent));

    public static bool IsUpdatingTemplate(Service service) =>
        service.UpdateStatus?.State == UpdateState.Updating && service.UpdateChangesTemplate();

    /// <summary>Whether the job was rolled back, although the dependent needs the job's new version. The old version
    /// may then complete, but that must not let the dependent's update proceed.</summary>
    private static bool WasRolledBackFor(StateSnapshot state, Service job, Service dependent)
    {
        if (job.UpdateStatus is not { State: UpdateState.RollbackStarted or UpdateState.RollbackCompleted } rollback)
            return false;
        var hasFailedUpdate = job.PreviousRevision is null; // an automatic rollback or an abort clears it
        // A manual rollback does not concern an update of the dependent that was requested after it.
        return hasFailedUpdate || rollback.StartedAt > UpdateRequestedAt(state, dependent);
    }

    /// <summary>When the service got its current task template, ignoring rotations of secrets and configs. A rotation
    /// adds a revision and resets <c>StartedAt</c>. After a new image at 10:00 and a rotation at 10:05, the result is
    /// still 10:00. If the update changes nothing but a secret or config, the result is <c>StartedAt</c>.</summary>
    private static DateTimeOffset? UpdateRequestedAt(StateSnapshot state, Service service)
    {
        var update = service.UpdateStatus!;
        if (state.Revision(service.Id, update.From ?? 0) is { } beforeUpdate && HasCurrentTemplate(beforeUpdate))
            return update.StartedAt;
        var sinceRequest = state.RevisionsOf(service.Id).Reverse().TakeWhile(HasCurrentTemplate); // newest first
        return sinceRequest.LastOrDefault()?.Meta.CreatedAt ?? update.StartedAt;

        bool HasCurrentTemplate(ServiceRevision item) => FileVersions.AreSameExceptRotations(item.Spec, service.Spec);
    }

    /// <summary>The outcome of a job that is an ordinary service, and so has no runs.</summary>
    public static JobOutcome OutcomeOfTasks(StateSnapshot state, Service job)
    {
        var tasks = state.ActiveTasksOf(job.Id).ToList();
        if (tasks.Count == 0)
        {
            var isScaledToZero = job.Spec.Mode.Kind == ModeKind.Replicated && state.ReplicasOf(job) == 0;
            return isScaledToZero ? JobOutcome.Complete : JobOutcome.Active;
        }
        var upToDate = tasks.FindAll(new UpToDate(state, job).Includes);
        if (upToDate.Count(task => task.Status.State == TaskState.Complete) == tasks.Count)
            return JobOutcome.Complete;
        var hasFailed = job.UpdateStatus is { HasFailed: true }
            || upToDate.Exists(task => task.Status.State != TaskState.Complete && Restarts.IsFinal(state, task));
        return hasFailed ? JobOutcome.Failed : JobOutcome.Active;
    }
}
