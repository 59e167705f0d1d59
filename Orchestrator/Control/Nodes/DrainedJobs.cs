using Orchestrator.Control.Jobs;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Nodes;

/// <summary>Finds the jobs that a drain must not interrupt. A stopped job task starts again on another node whatever
/// its restart policy, and would repeat the work that it has done. Pure.</summary>
public static class DrainedJobs
{
    /// <summary>Why the task stays on its drained node for as long as a job runs.</summary>
    /// <returns>null if it does not, or if the drain has a stated deadline</returns>
    public static string? ReasonToWait(StateSnapshot state, ServiceTask task)
    {
        if (JobThatKeeps(state, task) is not { } job || state.Node(task.NodeId) is not { } node
            || Draining.ExplicitDeadlineOf(node) is not null)
            return null;
        var reason = job.Id == task.Id
            ? "it may not be restarted, so the drain waits until it has ended"
            : $"the drain waits for {state.NameOf(job)}, which needs it and may not be restarted";
        return $"{reason}. {AdviceFor(node)}";
    }

    /// <summary>Why a volume move must not stop these tasks yet: their node's drain awaits a job that needs them.
    /// </summary>
    /// <returns>null if there is no such job, or if the drain has a stated deadline</returns>
    internal static string? ReasonToDelayMove(StateSnapshot state, Node node, IEnumerable<ServiceTask> users) =>
        AwaitsJobs(node) && DisruptionCheck.WithDependents(state, users).Select(task => JobNeeding(state, task))
            .FirstOrDefault(found => found is not null) is { } job
            ? $"the drain waits for {state.NameOf(job)}, which may not be restarted. {AdviceFor(node)}"
            : null;

    /// <summary>The node's job tasks that its drain awaits without a limit.</summary>
    public static IEnumerable<ServiceTask> AwaitedOn(StateSnapshot state, Node node) =>
        AwaitsJobs(node) ? state.TasksOn(node.Id).Values.Where(task => MustFinish(state, task)) : [];

    /// <summary>A command without <c>--move-volumes</c> would cancel the drain's moves.</summary>
    public static string CommandToEnd(Node node) => "swarmnet node drain "
        + $"{(Draining.MoveRequestOf(node) is null ? "" : "--move-volumes ")}--deadline 0s {node.Description.Hostname}";

    /// <summary>Whether a job keeps the task, and no stated deadline has passed.</summary>
    internal static bool Keep(TaskPlan plan, ServiceTask task)
    {
        if (JobThatKeeps(plan.State, task) is not { } job)
            return false;
        if (job.Id != task.Id)
            plan.RequeueAt(plan.Now + OneShots.PollInterval); // the end of another service's task wakes no reconciler
        if (Draining.ExplicitDeadlineOf(plan.State.Node(task.NodeId)!) is not { } limit)
            return true;
        // The deadline counts from the eviction, which the node controller records for running tasks.
        return NodeEviction.DrainEvictionOf(task) is { } eviction
            ? !plan.IsDue(eviction.At + limit)
            : task.Status.State == TaskState.Running;
    }

    /// <summary>For a task on a drained node: the task itself, a migration that uses it, or a job on that node that
    /// depends on it. Null if there is none.</summary>
    internal static ServiceTask? JobThatKeeps(StateSnapshot state, ServiceTask task) =>
        NodeEviction.IsBeingDrained(state, task) ? JobNeeding(state, task) : null;

    private static bool AwaitsJobs(Node node) =>
        node.Spec.Availability == Availability.Drain && Draining.ExplicitDeadlineOf(node) is null;

    private static string AdviceFor(Node node) =>
        $"To end the wait, set a deadline for all remaining tasks: {CommandToEnd(node)}";

    private static ServiceTask? JobNeeding(StateSnapshot state, ServiceTask task)
    {
        if (!OneShots.IsInProgress(state, task) || task.Eviction is { IsGraceful: false }
            || state.Service(task.ServiceId) is not { } service)
            return null;
        if (MustFinish(state, task))
            return task;
        if (task.IsOfJob() || task.Status.State != TaskState.Running)
            return null;
        return OneShots.MigrationsUsing(state, service).FirstOrDefault()
            ?? Dependents.Of(state, service).Where(user => user.Spec.Mode.IsJob)
                .SelectMany(user => state.TasksOf(user.Id).Values)
                .FirstOrDefault(job => job.NodeId == task.NodeId && MustFinish(state, job));
    }

    /// <summary>A task that may start counts as started, because its report may be on its way.</summary>
    private static bool MustFinish(StateSnapshot state, ServiceTask task) => OneShots.IsMigrating(state, task)
        || (task.IsOfJob() && OneShots.IsInProgress(state, task) && state.Service(task.ServiceId) is { } job
            && !MayBeRestarted(state, job, task));

    /// <summary>The next run of a cron job is its retry, unless the job asks for restarts after a failure.</summary>
    private static bool MayBeRestarted(StateSnapshot state, Service job, ServiceTask task)
    {
        var policy = job.Spec.Template.Restart;
        if (!Restarts.HasAttemptLeft(task, policy)
            || (JobRuns.IsScheduled(job.Spec) && policy?.Condition != RestartCondition.OnFailure))
            return false;
        return ServiceOptions.BackoffLimit.Of(job.Spec) is not { } limit
            || JobRuns.FailuresOf([.. state.ActiveTasksOf(job.Id).Where(other => other.Run == task.Run)]) < limit;
    }
}
