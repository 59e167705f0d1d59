using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;

namespace Orchestrator.Control.Jobs;

/// <summary>Decides which runs the creation or an update of a job starts and stops. Pure.
/// - A forced update starts a new run.
/// - A change of the job's work, which is its task template, starts a new run unless the job has a schedule.
/// - After any other change, the active runs continue with the new spec.</summary>
public static class JobUpdates
{
    public static JobStatus? InitialStatus(Service service)
    {
        if (!service.Spec.Mode.IsJob)
            return null;
        var (job, now) = (new JobStatus(), service.Meta.CreatedAt);
        return JobRuns.IsScheduled(service.Spec)
            ? job with { ScheduledUpTo = now }
            : JobRuns.WithNewRun(job, service.TemplateRevision, now, dueAt: null);
    }

    public static JobStatus? AfterUpdate(
        StateSnapshot state, Service old, ServiceSpec spec, ulong templateRevision, DateTimeOffset now)
    {
        if (!spec.Mode.IsJob)
            return null;
        var job = (old.Job ?? new JobStatus()) with { ScheduledUpTo = ScheduledUpTo(old, spec, now) };
        var changesWork = !HaveSameWork(old.Spec, spec);
        if (!changesWork)
            job = job with { Runs = [.. job.Runs.Select(WithNewRevision)] };
        var isScheduled = JobRuns.IsScheduled(spec);
        if (IsForced(old, spec) || (changesWork && !isScheduled))
        {
            var mayOverlap = isScheduled && ServiceOptions.ScheduleOverlap.Of(spec) == JobOverlap.Allow;
            if (!mayOverlap)
                job = JobRuns.WithRunsStopped(job, run => run.IsActive, now);
            return JobRuns.WithNewRun(job, templateRevision, now, dueAt: null);
        }
        return changesWork ? WithWaitingRunsReplaced(state, old, job, templateRevision, now) : job;

        JobRun WithNewRevision(JobRun run) => run.IsActive ? run with { Revision = templateRevision } : run;
    }

    /// <returns>the active run that blocks a requested rerun, or null</returns>
    public static JobRun? BlockingRun(Service old, ServiceSpec spec) =>
        IsForced(old, spec) && JobRuns.IsScheduled(spec)
        && ServiceOptions.ScheduleOverlap.Of(spec) == JobOverlap.Forbid
            ? old.Job?.Runs.FirstOrDefault(run => run.IsActive)
            : null;

    private static bool IsForced(Service old, ServiceSpec spec) =>
        spec.Template.ForceUpdate != old.Spec.Template.ForceUpdate;

    /// <summary>No earlier time starts a run, so a new or changed schedule begins now.</summary>
    private static DateTimeOffset? ScheduledUpTo(Service old, ServiceSpec spec, DateTimeOffset now)
    {
        if (!JobRuns.IsScheduled(spec))
            return null;
        var scheduleChanged = ServiceOptions.Schedule.Of(spec) != ServiceOptions.Schedule.Of(old.Spec)
            || ServiceOptions.ScheduleTimeZone.Of(spec) != ServiceOptions.ScheduleTimeZone.Of(old.Spec)
            || spec.MatchesEitherDay != old.Spec.MatchesEitherDay; // cron's day-of-month OR day-of-week rule
        return scheduleChanged ? now : old.Job?.ScheduledUpTo ?? now;
    }

    /// <summary>A scheduled run that still waits for its dependencies starts with the new template instead. The old
    /// template may belong to a version whose migration has failed.</summary>
    private static JobStatus WithWaitingRunsReplaced(
        StateSnapshot state, Service old, JobStatus job, ulong templateRevision, DateTimeOffset now)
    {
        var started = state.TasksOf(old.Id).Values.Where(task => task.MayStart).Select(task => task.Run).ToHashSet();
        var waiting = job.Runs.Where(run => run.IsActive && !started.Contains(run.Number)).ToList();
        if (waiting.Count == 0 || !ServiceOptions.DependsOn.IsSet(old.Spec))
            return job;
        job = JobRuns.WithRunsStopped(job, waiting.Contains, now);
        return JobRuns.WithNewRun(job, templateRevision, now, waiting[^1].DueAt);
    }

    /// <summary>Ignores changes to probes and to secret or config versions, which must not rerun a job.</summary>
    private static bool HaveSameWork(ServiceSpec old, ServiceSpec spec) =>
        TemplateIdentity.AreEquivalent(WithoutProbesAndVersions(old), WithoutProbesAndVersions(spec));

    private static ServiceSpec WithoutProbesAndVersions(ServiceSpec spec) => FileVersions.WithoutVersions(
        spec with { Labels = spec.Labels.RemoveRange(spec.Labels.Keys.Where(ProbeOptions.IsProbeLabel)) });
}
