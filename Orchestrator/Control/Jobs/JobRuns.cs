using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Jobs;

/// <summary>Starts a job's scheduled runs and ends its finished ones, as a CronJob does with its Jobs. Pure.</summary>
internal static class JobRuns
{
    /// <summary>A run that is overdue by more than this was missed, because no leader was there to start it.</summary>
    private static readonly TimeSpan MaxLateness = TimeSpan.FromMinutes(1);

    /// <summary>Limits the concurrent runs, and the finished runs kept when task history is unlimited.</summary>
    private const int MaxRuns = 100;

    public static bool IsScheduled(ServiceSpec spec) => ServiceOptions.Schedule.Of(spec).Length > 0;

    /// <summary>Ends finished runs, starts a due one, and deletes expired runs or the expired job.</summary>
    /// <param name="history">the number of finished runs to keep; negative for unlimited</param>
    /// <returns>the changes to the service; empty if its runs are unchanged</returns>
    public static ImmutableArray<Change> Advance(TaskPlan plan, Service service, int history)
    {
        var (spec, job) = (service.Spec, service.Job ?? new JobStatus());
        var next = job with
        {
            Runs = [.. job.Runs.Select(run => run.IsActive ? EndIfFinished(plan, service, run) : run)],
        };
        if (JobSchedule.TryParse(spec, out var schedule, out _))
            next = StartIfDue(plan, service, schedule, next);
        else if (!IsScheduled(spec) && JobExpiry.HasExpired(plan, service, next))
            return [Change.Delete(service)];
        var limit = history < 0 ? MaxRuns : Math.Max(1, history);
        next = next with { Runs = JobExpiry.KeptRuns(plan, spec, next.Runs, limit) };
        return next.Runs.SequenceEqual(job.Runs) && next.ScheduledUpTo == job.ScheduledUpTo
            ? []
            : [Change.Update(service with { Meta = service.Meta.Touched(plan.Now), Job = next })];
    }

    public static JobStatus WithNewRun(JobStatus job, ulong revision, DateTimeOffset now, DateTimeOffset? dueAt)
    {
        var run = new JobRun { Number = job.LastRun + 1, Revision = revision, StartedAt = now, DueAt = dueAt };
        return job with { Runs = job.Runs.Add(run), LastRun = run.Number };
    }

    /// <summary>Stops the selected runs in favor of the next run, which the caller adds.</summary>
    public static JobStatus WithRunsStopped(JobStatus job, Func<JobRun, bool> stops, DateTimeOffset now) => job with
    {
        Runs = [.. job.Runs.Select(run => !stops(run) ? run : run with
        {
            EndedAt = now, Outcome = JobOutcome.Stopped, Message = $"replaced by run {job.LastRun + 1}",
        })],
    };

    /// <param name="tasks">the active tasks of one run</param>
    public static int FailuresOf(ServiceTask[] tasks) => tasks.Where(HasFailed).Count(TaskExits.CountsAsFailure)
        + tasks.Sum(task => (task.Restart?.Failed ?? 0) + task.Status.Restarts);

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
        // A held time is not made up for later, because the cluster's original may have run the job at that time.
        var isHeld = ScheduleHold.IsActive(plan.State) || due <= ScheduleHold.ResumedAt(plan.State);
        if (isBlocked || isMissed || isHeld || ServiceOptions.ScheduleSuspended.Of(service.Spec))
            return job;
        if (overlap != JobOverlap.Allow)
            job = WithRunsStopped(job, run => run.IsActive, plan.Now);
        var revision = DeployedVersions.FallbackOfJob(plan.State, service) ?? service.TemplateRevision;
        return WithNewRun(job, revision, plan.Now, due);
    }

    private static JobRun EndIfFinished(TaskPlan plan, Service service, JobRun run)
    {
        var tasks = plan.Active.Where(task => task.Run == run.Number).ToArray();
        var (failed, failures) = (Array.FindAll(tasks, HasFailed), FailuresOf(tasks));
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
        if (DetachedJobs.WasInterrupted(plan.State, service, run.Number))
            return Ended(JobOutcome.Failed, "the command was interrupted, and is not repeated");
        if (run.DueAt is not null && ScheduleHold.IsActive(plan.State)) // its tasks would start again on other nodes
            return Ended(JobOutcome.Stopped, "the cluster was restored from a backup");
        if (service.IsHeld && !tasks.Any(task => OneShots.MayBeRunning(plan.State, task)))
            return Ended(failures == 0 ? JobOutcome.Stopped : JobOutcome.Failed, "its release was abandoned");
        var newestRun = service.Job!.LastRun;
        var hasYielded = StalledRuns.IsOvertaken(plan, service, run)
            && !tasks.Any(task => OneShots.MayBeRunning(plan.State, task));
        // An older run has stalled if its tasks only wait or retry. It is ended, so that runs do not pile up.
        if (run.Number == newestRun || !(hasYielded || StalledRuns.IsStalled(plan, run)))
            return run;
        return failures == 0
            ? Ended(JobOutcome.Stopped, $"replaced by run {newestRun}")
            : Ended(JobOutcome.Failed, $"not retried, since run {newestRun} has started");

        JobRun Ended(JobOutcome outcome, string message) =>
            run with { EndedAt = plan.Now, Outcome = outcome, Message = message };
    }

    private static bool HasFailed(ServiceTask task) =>
        task.Status.State is > TaskState.Complete and < TaskState.Orphaned;

    private static string LastError(ServiceTask[] failed) =>
        failed.MaxBy(task => task.Meta.UpdatedAt) is { Status.Error: { Length: > 0 } error }
            ? $"; last error: {error}"
            : "";
}
