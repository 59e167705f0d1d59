using Orchestrator.Control.Services;

namespace Orchestrator.Control.Stacks;

/// <summary>Decides when a service that keeps crashing fails its deployment. Many programs crash until their database
/// is up, so a crash loop counts only if its last run began after the other services were ready. Pure.</summary>
internal sealed class CrashLoops(
    ReconcileContext context, IReadOnlyList<ServiceRollout> services, DateTimeOffset deploymentStart)
{
    /// <summary>A program without a health check counts as running while it still initializes its data.</summary>
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(20);

    /// <summary>A declared dependency gets a longer warm-up, because its startup probably causes the crashes.</summary>
    private static readonly TimeSpan DependencyWarmUp = TimeSpan.FromSeconds(90);

    /// <returns>null if no slot of the service has an unrecovered crash</returns>
    public RolloutStatus? StatusOf(ServiceRollout rollout)
    {
        var spec = rollout.Service.Spec;
        if (WorstTaskOf(rollout) is not { } task || HasRetryLimit(spec))
            return null;
        var restartsInPlace = task.Status.Restarts > 0; // otherwise, this task is the crashed task's replacement
        var crashedTask = restartsInPlace ? task : context.State.ReplacedTaskOf(task);
        var error = crashedTask is { Status.Error.Length: > 0 } ? $": {crashedTask.Status.Error}" : "";
        var failed = crashedTask is { Status.State: TaskState.Rejected } ? "failed to start" : "crashed";
        var reason = CrashesOf(task) == 1
            ? $"a task has {failed}, and has not recovered yet{error}"
            : $"its tasks have {failed} {CrashesOf(task)} times in a row{error}";
        var isKubernetesWorkload = WorkloadUpdates.AppliesTo(spec);
        if (isKubernetesWorkload || restartsInPlace)
            return StatusByDeadline(task, deploymentStart + ServiceOptions.UpdateDeadline.Of(spec), reason);
        // The crashed run began when its restart delay ended. If that is unknown, the replacement's creation is used.
        var lastRunStart = crashedTask?.Restart?.NotBefore ?? task.Meta.CreatedAt;
        var isLoop = CrashesOf(task) >= Restarts.CrashLoop && lastRunStart >= deploymentStart
            && WereOthersReady(rollout, lastRunStart);
        return new(isLoop ? RolloutStage.Failed : RolloutStage.Pending, reason);
    }

    /// <summary>A task that is kept although it is unhealthy never crashes, so only the deadline ends the wait.
    /// </summary>
    /// <returns>null if the service has no such task</returns>
    public RolloutStatus? StatusOfUnhealthy(ServiceRollout rollout)
    {
        if (rollout.UpToDateTasks.Find(task => FailureCauses.IsKeptUnhealthy(context.State, task)) is not { } unhealthy)
            return null;
        var start = unhealthy.Meta.CreatedAt > deploymentStart ? unhealthy.Meta.CreatedAt : deploymentStart;
        return StatusByDeadline(
            unhealthy, start + ServiceOptions.UpdateDeadline.Of(rollout.Service.Spec),
            $"task {unhealthy.Id} is {unhealthy.Status.Error}");
    }

    /// <summary>A task whose start is spared does not crash either. It keeps running after the deadline, because it may
    /// be importing data. The time counts from its last change, because it may have waited long for a dependency.
    /// </summary>
    /// <returns>null if the service has no such task</returns>
    public RolloutStatus? StatusOfSparedStart(ServiceRollout rollout)
    {
        if (rollout.Service.UpdateStatus is { IsInProgress: true } // an update has its own deadline
            || rollout.UpToDateTasks.Find(task => StartGraces.IsSpared(context.State, task)) is not { } spared)
            return null;
        var start = spared.Meta.UpdatedAt > deploymentStart ? spared.Meta.UpdatedAt : deploymentStart;
        var deadline = start + ServiceOptions.UpdateDeadline.Of(rollout.Service.Spec);
        return StatusByDeadline(spared, deadline, deadline > context.Now
            ? spared.Status.Error
            : $"task {spared.Id} has not passed its health check within its --update-deadline. It keeps running, "
                + "because it may still be preparing its data");
    }

    /// <summary>A task that does not listen for its domain does not crash either, and keeps running after the deadline.
    /// The time counts from its last change, as above.</summary>
    /// <returns>null if the service has no such task</returns>
    public RolloutStatus? StatusOfUnreachable(ServiceRollout rollout)
    {
        var spec = rollout.Service.Spec;
        if (rollout.Service.UpdateStatus is { IsInProgress: true } // an update has its own deadline
            || !GatewayOptions.Domains.IsSet(spec) || ProbeOptions.DelaysReadiness(spec.Labels)
            || rollout.UpToDateTasks.Find(AwaitsListener) is not { } waiting)
            return null;
        var start = waiting.Meta.UpdatedAt > deploymentStart ? waiting.Meta.UpdatedAt : deploymentStart;
        var deadline = start + ServiceOptions.UpdateDeadline.Of(spec);
        return StatusByDeadline(waiting, deadline, deadline > context.Now
            ? ""
            : $"task {waiting.Id} has missed its --update-deadline: {waiting.Status.Error}");

        static bool AwaitsListener(ServiceTask task) => task.Status is
        {
            State: TaskState.Starting,
            Details: { Kind: TaskErrorKind.NotReady, Container.Length: 0, IsInStartGrace: false },
        };
    }

    /// <returns>null unless the service has failed by a crash loop whose last task had been ready</returns>
    public RolloutStatus? LoopAfterReadiness(ServiceRollout rollout) =>
        WorstTaskOf(rollout) is { Status.Restarts: 0 } task && CrashesOf(task) >= Restarts.CrashLoop
        && context.State.ReplacedTaskOf(task) is { } crashed
        && crashed.Meta.UpdatedAt - crashed.RunningSince >= ServiceRollout.StableTime
        && StatusOf(rollout) is { Stage: RolloutStage.Failed } failure
            ? failure with { Detail = RolloutDetail.CrashLoop }
            : null;

    private static ServiceTask? WorstTaskOf(ServiceRollout rollout) =>
        rollout.UpToDateTasks.Where(rollout.IsRecovering).MaxBy(CrashesOf);

    /// <summary>A service without a <see cref="ReadyAt"/> time is ignored.</summary>
    private bool WereOthersReady(ServiceRollout crashing, DateTimeOffset time) => services
        .Where(other => other != crashing)
        .All(other => ReadyAt(other, crashing.Service.Spec) is not { } readyAt || readyAt <= time);

    /// <summary>Kubernetes workloads and containers that restart in place fail only at the progress deadline.</summary>
    private RolloutStatus StatusByDeadline(ServiceTask task, DateTimeOffset deadline, string reason)
    {
        if (deadline > context.Now || task.Status.IsServing)
            return new(RolloutStage.Pending, reason, deadline > context.Now ? deadline : null);
        return context.Reports.Cover(context.State, task, deadline)
            ? new(RolloutStage.Failed, reason)
            : new(RolloutStage.Pending, reason, NodeReports.NextCheck(context.Now, deadline));
    }

    private static int CrashesOf(ServiceTask task) => Math.Max(task.Status.Restarts, task.Restart?.Failures ?? 0);

    /// <summary>A job with a retry limit fails by itself once it has used up its attempts.</summary>
    private static bool HasRetryLimit(ServiceSpec spec) => spec.Mode.IsJob
        && (ServiceOptions.BackoffLimit.Of(spec) is not null || spec.Template.Restart?.MaxAttempts > 0);

    /// <summary>When the other service is ready: all of its tasks have warmed up or exited. Tasks that have crashed or
    /// may not start yet are ignored, because they may depend on the crashing service.</summary>
    /// <returns>MaxValue if the time is not known yet; null if all tasks are ignored</returns>
    private DateTimeOffset? ReadyAt(ServiceRollout other, ServiceSpec crashing)
    {
        if (ServiceOptions.Schedule.IsSet(other.Service.Spec))
            return null;
        var runsOnce = OneShots.RunsOnce(context.State, other.Service);
        var isDependency = ServiceOptions.DependsOn.Of(crashing)
            .Any(after => after.Service == other.Service.Spec.Name && after.Condition == StartCondition.Started);
        var warmUp = isDependency ? DependencyWarmUp : WarmUp;
        var tasks = other.UpToDateTasks
            .Where(task => task is { MayStart: true, NodeId: not null } && !other.IsRecovering(task));
        return tasks.Max(task => task.Status switch
        {
            _ when task.Status.State.IsTerminal() => task.Meta.UpdatedAt,
            { State: TaskState.Running } when !runsOnce => task.RunningSince + warmUp,
            _ => DateTimeOffset.MaxValue,
        });
    }
}
