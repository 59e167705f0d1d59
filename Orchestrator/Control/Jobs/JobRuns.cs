using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Jobs;

/// <summary>Starts, ends and expires a job's runs, as a CronJob does with its Jobs. Pure.</summary>
public static class JobRuns
{
    /// <summary>A run that is overdue by more than this was missed, because no leader was there to start it.</summary>
    private static readonly TimeSpan MaxLateness = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan ExpiryRetry = TimeSpan.FromMinutes(1);

    /// <summary>Limits the concurrent runs, and the finished runs kept when task history is unlimited.</summary>
    private const int MaxRuns = 100;

    public static JobStatus? InitialStatus(Service service)
    {
        if (!service.Spec.Mode.IsJob)
            return null;
        var (job, now) = (new JobStatus(), service.Meta.CreatedAt);
        return ServiceOptions.Schedule.Of(service.Spec).Length > 0
            ? job with { ScheduledUpTo = now }
            : WithNewRun(job, service.TemplateRevision, now, dueAt: null);
    }

    /// <summary>Reruns a job on a forced update, or if it has no schedule and its task template changes.</summary>
    /// <remarks>After any other change, the active runs continue with the new spec.</remarks>
    public static JobStatus? AfterUpdate(
        StateSnapshot state, Service old, ServiceSpec spec, ulong templateRevision, DateTimeOffset now)
    {
        if (!spec.Mode.IsJob)
            return null;
        var job = old.Job ?? new JobStatus();
        var isScheduled = ServiceOptions.Schedule.Of(spec).Length > 0;
        var scheduleChanged = ServiceOptions.Schedule.Of(spec) != ServiceOptions.Schedule.Of(old.Spec)
            || ServiceOptions.ScheduleTimeZone.Of(spec) != ServiceOptions.ScheduleTimeZone.Of(old.Spec)
            || spec.MatchesEitherDay != old.Spec.MatchesEitherDay; // cron's day-of-month OR day-of-week rule
        var scheduledUpTo = scheduleChanged ? now : job.ScheduledUpTo ?? now; // no earlier time will start a run
        job = job with
        {
            ScheduledUpTo = isScheduled ? scheduledUpTo : null,
            Runs = [.. job.Runs.Select(run => run.IsActive && HaveSameWork(old.Spec, spec)
                ? run with { Revision = templateRevision } : run)],
        };
        if (!IsForced(old, spec) && (isScheduled || HaveSameWork(old.Spec, spec)))
            return HaveSameWork(old.Spec, spec) ? job : WithHeldRunsReplaced(state, old, job, templateRevision, now);
        var mayOverlap = isScheduled && ServiceOptions.ScheduleOverlap.Of(spec) == JobOverlap.Allow;
        return WithNewRun(mayOverlap ? job : WithRunsStopped(job, now), templateRevision, now, dueAt: null);
    }

    /// <summary>A run that still waits for its dependencies starts with the new template: the old one may belong to a
    /// release whose migration has failed.</summary>
    private static JobStatus WithHeldRunsReplaced(
        StateSnapshot state, Service old, JobStatus job, ulong templateRevision, DateTimeOffset now)
    {
        var tasks = state.TasksOf(old.Id).Values;
        var held = job.Runs.RemoveAll(
            run => !run.IsActive || tasks.Any(task => task.Run == run.Number && task.MayStart));
        if (held.IsEmpty || !ServiceOptions.DependsOn.IsSet(old.Spec))
            return job;
        var stopped = WithRunsStopped(job, now).Runs;
        var runs = job.Runs.Select((run, at) => held.Contains(run) ? stopped[at] : run);
        return WithNewRun(job with { Runs = [.. runs] }, templateRevision, now, held[^1].DueAt);
    }

    /// <summary>Ignores changes to probes and to secret or config versions, which must not rerun a job.</summary>
    private static bool HaveSameWork(ServiceSpec old, ServiceSpec spec) =>
        TemplateIdentity.AreEquivalent(WithoutProbesAndVersions(old), WithoutProbesAndVersions(spec));

    private static ServiceSpec WithoutProbesAndVersions(ServiceSpec spec) => FileVersions.WithoutVersions(
        spec with { Labels = spec.Labels.RemoveRange(spec.Labels.Keys.Where(ProbeOptions.IsProbeLabel)) });

    /// <returns>the active run that blocks a requested rerun, or null</returns>
    public static JobRun? BlockingRun(Service old, ServiceSpec spec) =>
        IsForced(old, spec) && ServiceOptions.Schedule.Of(spec).Length > 0
        && ServiceOptions.ScheduleOverlap.Of(spec) == JobOverlap.Forbid
            ? old.Job?.Runs.FirstOrDefault(run => run.IsActive)
            : null;

    private static bool IsForced(Service old, ServiceSpec spec) =>
        spec.Template.ForceUpdate != old.Spec.Template.ForceUpdate;

    /// <summary>Ends finished runs, starts a due one, and deletes expired runs or the expired job.</summary>
    /// <param name="history">the number of finished runs to keep; negative for unlimited</param>
    /// <returns>the changes to the service; empty if its runs are unchanged</returns>
    internal static ImmutableArray<Change> Advance(TaskPlan plan, Service service, int history)
    {
        var (spec, job) = (service.Spec, service.Job ?? new JobStatus());
        var next = job with
        {
            Runs = [.. job.Runs.Select(run => run.IsActive ? EndIfFinished(plan, service, run) : run)],
        };
        if (JobSchedule.TryParse(spec, out var schedule, out _))
            next = StartIfDue(plan, service, schedule, next);
        else if (ServiceOptions.Schedule.Of(spec).Length == 0 && HasOutlivedTtl(plan, spec, next)
                 && !IsStillNeeded(plan, service))
            return [Change.Delete(service)];
        next = next with { Runs = Retained(plan, spec, next.Runs, history < 0 ? MaxRuns : Math.Max(1, history)) };
        return next.Runs.SequenceEqual(job.Runs) && next.ScheduledUpTo == job.ScheduledUpTo
            ? []
            : [Change.Update(service with { Meta = service.Meta.Touched(plan.Now), Job = next })];
    }

    private static bool HasOutlivedTtl(TaskPlan plan, ServiceSpec spec, JobStatus job) =>
        ServiceOptions.TimeToLive.Of(spec) is { } ttl && !job.Runs.Any(run => run.IsActive)
        && job.Newest is { EndedAt: { } end } && plan.IsDue(end + ttl);

    /// <summary>Keeps a job while a deployment needs its outcome, or while its failure blocks an update.</summary>
    private static bool IsStillNeeded(TaskPlan plan, Service job)
    {
        if (DeploymentLifecycle.IsAwaited(plan.State, job))
        {
            plan.RequeueAt(plan.Now + OneShots.PollInterval);
            return true;
        }
        var awaitedJobs = plan.State.Services.Values.SelectMany(other => UpdateGate.AwaitedJobs(plan.State, other));
        if (job.Job?.Newest?.Outcome == JobOutcome.Complete || !awaitedJobs.Any(awaited => awaited.Id == job.Id))
            return false;
        plan.RequeueAt(plan.Now + ExpiryRetry);
        return true;
    }

    private static JobStatus WithNewRun(JobStatus job, ulong revision, DateTimeOffset now, DateTimeOffset? dueAt)
    {
        var run = new JobRun { Number = job.LastRun + 1, Revision = revision, StartedAt = now, DueAt = dueAt };
        return job with { Runs = job.Runs.Add(run), LastRun = run.Number };
    }

    private static JobStatus WithRunsStopped(JobStatus job, DateTimeOffset now) => job with
    {
        Runs = [.. job.Runs.Select(run => !run.IsActive ? run : run with
        {
            EndedAt = now, Outcome = JobOutcome.Stopped, Message = $"replaced by run {job.LastRun + 1}",
        })],
    };

    private static JobStatus StartIfDue(TaskPlan plan, Service service, JobSchedule schedule, JobStatus job)
    {
        if (schedule.NextAfter(plan.Now) is { } next)
            plan.RequeueAt(next);
        if (job.ScheduledUpTo is not { } from || JobSchedule.WasClockCorrected(from, plan.Now))
            return job with { ScheduledUpTo = plan.Now };
        if (schedule.LastBetween(from, plan.Now) is not { } due)
            return job;
        job = job with { ScheduledUpTo = due }; // even if this run is skipped below
        var overlap = ServiceOptions.ScheduleOverlap.Of(service.Spec);
        var isBlocked = overlap == JobOverlap.Forbid
            ? job.Runs.Any(run => run.IsActive && !StalledRuns.IsIdle(plan, run)) // idle: all of its tasks are waiting
            : job.Runs.Count(run => run.IsActive) >= MaxRuns;
        var isMissed = plan.Now - due > MaxLateness && !ServiceOptions.RunMissed.Of(service.Spec);
        if (isBlocked || isMissed || ServiceOptions.ScheduleSuspended.Of(service.Spec))
            return job;
        if (overlap != JobOverlap.Allow)
            job = WithRunsStopped(job, plan.Now);
        var revision = DeployedVersions.FallbackOfJob(plan.State, service) ?? service.TemplateRevision;
        return WithNewRun(job, revision, plan.Now, due);
    }

    private static JobRun EndIfFinished(TaskPlan plan, Service service, JobRun run)
    {
        var tasks = plan.Active.Where(task => task.Run == run.Number).ToArray();
        var failed = tasks.Where(task => task.Status.State is > TaskState.Complete and < TaskState.Orphaned).ToArray();
        var failures = failed.Count(TaskExits.CountsAsFailure)
            + tasks.Sum(task => (task.Restart?.Failed ?? 0) + task.Status.Restarts);
        if (ServiceOptions.BackoffLimit.Of(service.Spec) is { } limit && failures > limit)
            return Ended(JobOutcome.Failed,
                $"{failures} tasks failed, exceeding the backoff limit of {limit}{LastError(failed)}");
        var completed = plan.CompletedSlots.Count(slot => slot.Run == run.Number);
        var failedPermanently = failed.Count(task => Restarts.IsFinal(plan.State, task));
        var isFinished = service.Spec.Mode.Kind == ModeKind.GlobalJob
            ? GlobalTasks.HasRunFinished(plan, service.Id, run)
            : (ulong)(completed + failedPermanently) >= service.Spec.Mode.TotalCompletions;
        if (isFinished && failedPermanently == 0)
            return Ended(JobOutcome.Complete, "");
        if (isFinished)
            return Ended(JobOutcome.Failed,
                $"{failedPermanently} of {completed + failedPermanently} tasks failed permanently{LastError(failed)}");
        var newestRun = service.Job!.LastRun;
        // An older run has stalled if its tasks only wait or retry. It is ended, so that runs do not pile up.
        if (run.Number == newestRun || !StalledRuns.IsStalled(plan, run))
            return run;
        return failures == 0
            ? Ended(JobOutcome.Stopped, $"replaced by run {newestRun}")
            : Ended(JobOutcome.Failed, $"not retried, since run {newestRun} has started");

        JobRun Ended(JobOutcome outcome, string message) =>
            run with { EndedAt = plan.Now, Outcome = outcome, Message = message };
    }

    private static string LastError(ServiceTask[] failed) =>
        failed.MaxBy(task => task.Meta.UpdatedAt) is { Status.Error: { Length: > 0 } error }
            ? $"; last error: {error}"
            : "";

    private static ImmutableArray<JobRun> Retained(
        TaskPlan plan, ServiceSpec spec, ImmutableArray<JobRun> runs, int history)
    {
        var overLimit = runs.Where(run => !run.IsActive).SkipLast(history).ToList(); // the oldest ended runs
        return runs.RemoveAll(
            run => !run.IsActive && !StaysWithJob(run) && (overLimit.Contains(run) || HasExpired(run)));

        // Without a schedule, the last run is removed only together with its job.
        bool StaysWithJob(JobRun run) => ServiceOptions.Schedule.Of(spec).Length == 0 && run == runs[^1];

        // The newest failure stays until another run has ended, because its problem would count as resolved.
        bool HasExpired(JobRun run) => !(run.Outcome == JobOutcome.Failed && run == runs.Last(other => !other.IsActive))
            && ServiceOptions.TimeToLive.Of(spec) is { } ttl && plan.IsDue(run.EndedAt!.Value + ttl);
    }
}
