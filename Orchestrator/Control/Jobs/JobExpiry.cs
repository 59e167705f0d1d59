using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Jobs;

/// <summary>Applies a job's time to live (TTL) and history limit, like <c>ttlSecondsAfterFinished</c> in Kubernetes.
/// <c>plan.IsDue</c> tests whether a time has come, and otherwise requeues the job. Pure.</summary>
internal static class JobExpiry
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(1);

    /// <summary>Whether to delete a job without a schedule, because its TTL has passed since its last run.</summary>
    public static bool HasExpired(TaskPlan plan, Service job, JobStatus status)
    {
        if (ServiceOptions.TimeToLive.Of(job.Spec) is not { } ttl || status.Runs.Any(run => run.IsActive))
            return false;
        return status.Newest is { EndedAt: { } end } && plan.IsDue(end + ttl) && !IsStillNeeded(plan, job);
    }

    /// <param name="limit">the number of ended runs to keep</param>
    public static ImmutableArray<JobRun> KeptRuns(
        TaskPlan plan, ServiceSpec spec, ImmutableArray<JobRun> runs, int limit)
    {
        var ended = runs.Where(run => !run.IsActive).ToList();
        var overLimit = ended.SkipLast(limit).ToList();
        return runs.RemoveAll(run => !run.IsActive && IsRemoved(run));

        bool IsRemoved(JobRun run)
        {
            if (!JobRuns.IsScheduled(spec) && run == runs[^1])
                return false; // it is removed only together with its job
            if (overLimit.Contains(run))
                return true;
            if (run.Outcome == JobOutcome.Failed && run == ended[^1])
                return false; // the alert about this failure would be resolved, although no later run has succeeded
            return ServiceOptions.TimeToLive.Of(spec) is { } ttl && plan.IsDue(run.EndedAt!.Value + ttl);
        }
    }

    /// <summary>Keeps a job while a deployment needs its outcome, or while its failure blocks an update.</summary>
    private static bool IsStillNeeded(TaskPlan plan, Service job)
    {
        if (DeploymentLifecycle.IsAwaited(plan.State, job))
        {
            plan.RequeueAt(plan.Now + OneShots.PollInterval);
            return true;
        }
        if (job.Job?.Newest?.Outcome == JobOutcome.Complete || !JobDependencies.UpdatesAwaiting(plan.State, job).Any())
            return false;
        plan.RequeueAt(plan.Now + RetryInterval);
        return true;
    }
}
