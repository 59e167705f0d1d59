using Orchestrator.Control.Jobs;
using Orchestrator.Control.Services;

namespace Orchestrator.Manager.Problems;

/// <summary>A job that has failed or whose runs do not finish, and a service that was found to be one. Pure.</summary>
internal static class JobProblems
{
    /// <summary>An update of the job also replaces a run, so a single replaced run is not a problem.</summary>
    private const int MinReplacedRuns = 2;

    /// <summary>A run that blocks later runs counts as hung after this multiple of the longest completed run.</summary>
    private const int HangFactor = 3;

    public static Problem? Of(StateSnapshot state, Service service, DateTimeOffset now)
    {
        if (service.Job is not { } job)
            return null;
        var finding = OfSchedule(service) ?? OfFailed(service, job) ?? OfWaiting(state, service, job, now)
            ?? OfReplaced(state, service, job) ?? OfBlocking(service, job, now);
        return finding is null ? null : Problem.Of(ProblemKind.Job, service, finding) with { MayBeTransient = false };
    }

    /// <summary>A worker that exits after its first batch looks like a setup step. If it has outlasted the monitor
    /// period, the user has only seen it run.</summary>
    public static Problem? OfSetupStep(StateSnapshot state, Service service, DateTimeOffset now)
    {
        if (service.OneShot?.Runs is not [{ Outcome: JobOutcome.Complete, EndedAt: { } end }]
            || end <= now - Defaults.FailureWindow || !SetupSteps.Is(service)
            || state.TasksOf(service.Id).Values.All(task => !(end - task.RunningSince > Defaults.UpdateMonitor)))
            return null;
        var finding = new Finding(Severity.Warn, ServiceProblems.Check,
            $"service {ServiceProblems.NameOf(service)} has finished, and is not restarted",
            "it states no restart policy, and its first run has ended with exit code 0",
            "state \"restart: always\" for a worker, or \"restart: on-failure\" for a setup step");
        return Problem.Of(ProblemKind.Job, service, finding) with { MayBeTransient = false };
    }

    /// <summary>A schedule that was valid can fail later: an upgrade of the host may remove its time zone.</summary>
    private static Finding? OfSchedule(Service service) =>
        JobSchedule.TryParse(service.Spec, out _, out var problem) || problem.Length == 0
            ? null
            : new Finding(
                Severity.Warn, "jobs", $"job {ServiceProblems.NameOf(service)} cannot be scheduled",
                SanitizedText.Of(problem), "install that time zone on all managers, or give the job another one");

    private static Finding? OfFailed(Service service, JobStatus job)
    {
        var last = job.Runs.LastOrDefault(run => run.Outcome is JobOutcome.Complete or JobOutcome.Failed);
        return last is { Outcome: JobOutcome.Failed }
            ? FindingOf(service, "has failed", $"run {last.Number}: {last.Message}", "service logs")
            : null;
    }

    /// <summary>Not reported while another task of the job runs: the job may just be waiting for capacity.</summary>
    private static Finding? OfWaiting(StateSnapshot state, Service service, JobStatus job, DateTimeOffset now)
    {
        if (job.Newest is not { IsActive: true } run)
            return null;
        var tasks = state.ActiveTasksOf(service.Id).Where(task => !task.Status.State.IsTerminal()).ToList();
        var waiting = tasks.Find(task => now - task.Meta.CreatedAt >= ServiceProblems.StartLimit);
        if (waiting is null || tasks.Exists(task => task.Status.State == TaskState.Running))
            return null;
        var cause = waiting.Status.Error.Length > 0 ? waiting.Status.Error : "its task has not started";
        return FindingOf(service, "does not start", $"run {run.Number}: {cause}", "explain service");
    }

    private static Finding? OfReplaced(StateSnapshot state, Service service, JobStatus job)
    {
        var restoredAt = state.Cluster?.Restores.LastOrDefault()?.At; // a restore stops the runs in progress
        var replaced = job.Runs.Reverse().Where(run => !run.IsActive)
            .TakeWhile(run => run is { Outcome: JobOutcome.Stopped, DueAt: not null })
            .Count(run => restoredAt is null || run.StartedAt > restoredAt);
        return replaced < MinReplacedRuns ? null : FindingOf(
            service, "does not finish", $"its last {replaced} runs were replaced by later ones", "explain service");
    }

    private static Finding? OfBlocking(Service service, JobStatus job, DateTimeOffset now)
    {
        if (job.Runs.FirstOrDefault(oldest => oldest.IsActive) is not { } run || !(job.ScheduledUpTo > run.StartedAt))
            return null;
        var longest = job.Runs.Where(old => old.Outcome == JobOutcome.Complete).Max(old => old.EndedAt - old.StartedAt);
        var age = now - run.StartedAt;
        if (age < ServiceProblems.StartLimit || age < longest * HangFactor)
            return null;
        var effect = run.Number == job.Newest!.Number ? "so later runs are skipped" : "beside later runs";
        return FindingOf(service, "does not finish", $"run {run.Number} still runs, {effect}", "service logs");
    }

    private static Finding FindingOf(Service service, string what, string cause, string command)
    {
        var arguments = ServiceProblems.ArgumentsOf(service);
        return new Finding(
            Severity.Warn, "jobs", $"job {ServiceProblems.NameOf(service)} {what}", SanitizedText.Of(cause),
            $"see swarmnet {command} {arguments}, correct the cause, and run swarmnet service run {arguments}");
    }
}
