using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;

namespace Orchestrator.Control.Stacks;

/// <summary>From best to worst: a deployment has the worst stage of its services.</summary>
public enum RolloutStage
{
    Ready,
    AwaitsPromotion,
    Pending,

    /// <summary>Another command has changed the service's version, or has removed it.</summary>
    Replaced,

    Failed,
}

/// <summary>Qualifies a <see cref="RolloutStage"/> for the commands that wait.</summary>
public enum RolloutDetail
{
    None,

    /// <summary>Pending: all tasks serve, but some may still crash at their start.</summary>
    Verifying,

    /// <summary>Pending: the tasks are ready, and only a monitor period that the user has stated remains.</summary>
    Monitoring,

    /// <summary>AwaitsPromotion: replicas are still being added or removed.</summary>
    Scaling,

    /// <summary>Failed: the update or rollback is paused.</summary>
    Paused,

    /// <summary>Failed: the tasks are restarted, but keep crashing.</summary>
    CrashLoop,
}

/// <param name="Reason">empty if the tasks explain the stage</param>
/// <param name="RequeueAt">when to evaluate again, because time alone can change the stage</param>
public sealed record RolloutStatus(RolloutStage Stage, string Reason = "", DateTimeOffset? RequeueAt = null)
{
    public static RolloutStatus Ready { get; } = new(RolloutStage.Ready);

    public static RolloutStatus Pending { get; } = new(RolloutStage.Pending);

    public RolloutDetail Detail { get; init; }

    /// <inheritdoc cref="Deployment.Hint"/>
    public string Hint { get; init; } = "";
}

/// <summary>Decides whether a service's current version is ready, like <c>kubectl rollout status</c>. Pure.</summary>
/// <remarks>A task is ready once it has served for <see cref="RequiredUptime"/>. After a crash, it must instead outlast
/// its crashed predecessors. Its node must confirm that time (<see cref="NodeReports"/>). A migration, which is a
/// service whose completion others await, must complete.</remarks>
/// <param name="since">the start of the deployment or change; a single crash before that time is ignored</param>
internal sealed class ServiceRollout(ReconcileContext context, Service service, DateTimeOffset since)
{
    /// <summary>A task must run this long to rule out a crash right after its start.</summary>
    public static readonly TimeSpan StableTime = TimeSpan.FromSeconds(1.5);

    private readonly StateSnapshot _state = context.State;

    public Service Service => service;

    /// <summary>Set if services are pruned next. Pruning waits until new tasks outlast the monitor period.</summary>
    public bool IsMonitored { get; init; }

    /// <summary>Set for a command that waits for this service alone. See <see cref="ServiceVerdict"/>.</summary>
    public bool IsStandalone { get; init; }

    public List<ServiceTask> UpToDateTasks => field ??= Active.FindAll(new UpToDate(_state, service).Includes);

    /// <summary>The tasks of any version that should run, except those of a global service on down nodes.</summary>
    private List<ServiceTask> Active => field ??=
    [
        .. _state.ActiveTasksOf(service.Id).Where(task => task.Run == (service.Job?.LastRun ?? 0)
            && !(service.Spec.Mode.IsGlobal && NodeEviction.IsNodeLost(_state, task))),
    ];

    private ILookup<TaskSlot, ServiceTask> FailedBySlot =>
        field ??= _state.TasksOf(service.Id).Values.Where(TaskExits.HasFailed).ToLookup(task => task.SlotKey);

    public RolloutStatus Decide()
    {
        if (service.IsHeld) // a one-shot that its release skips
            return RolloutStatus.Ready;
        if (service.Spec.Mode.IsJob)
            return StatusOfJob();
        return UpdateGate.StatusOf(_state, service) switch
        {
            { State: UpdateState.Paused, Canary: > 0, HasFailed: false } canary => StatusOfCanaries(canary),
            { IsPaused: true } paused => StatusOfPause(paused),
            { IsInProgress: true } status => new(RolloutStage.Pending, AwaitedJobReason ?? status.Message),
            _ => StatusOfTasks(),
        };
    }

    /// <summary>The task has replaced a crashed one, and has not yet run longer than its predecessors.</summary>
    public bool IsRecovering(ServiceTask task) =>
        HasCrashed(task) && !(task.Status.IsServing && RecoveredAt(task) <= context.Now);

    private TimeSpan MonitorPeriod => service.Spec.Update?.Monitor ?? Defaults.UpdateMonitor;

    /// <summary>Pruning or a cutover of HTTP routes follows, and cannot be undone if the tasks crash.</summary>
    private bool PrecedesRemoval => IsMonitored || !service.PendingRoutes.IsEmpty;

    /// <summary>The monitor period applies only if no rolling update has monitored the tasks already.</summary>
    private TimeSpan RequiredUptime(ServiceTask task) =>
        (PrecedesRemoval || (service.Spec.Update?.Monitor is not null && !IsEstablished(task)))
        && service.UpdateStatus is null && MonitorPeriod > StableTime ? MonitorPeriod : StableTime;

    /// <summary>The task is older than the change, and its version had already lasted for the monitor period.</summary>
    private bool IsEstablished(ServiceTask task) => task.Meta.CreatedAt < since
        && _state.Revision(service.Id, task.Revision)?.Meta.CreatedAt + MonitorPeriod < since;

    private string? AwaitedJobReason =>
        OneShotWaits.DescribeAwaited(_state, service) is { } name ? $"waiting for {name}" : null;

    /// <summary>A deployment does not wait for the runs of a scheduled job.</summary>
    private RolloutStatus StatusOfJob()
    {
        if ((ServiceOptions.Schedule.IsSet(service.Spec) && !IsStandalone) || service.Job?.Newest is not { } run)
            return RolloutStatus.Ready;
        return run.Outcome switch
        {
            JobOutcome.Active => new(RolloutStage.Pending, AwaitedJobReason ?? ""),
            JobOutcome.Complete => RolloutStatus.Ready,
            JobOutcome.Failed => new(RolloutStage.Failed, $"the job run failed: {run.Message}"),
            JobOutcome.Stopped => new(RolloutStage.Failed, $"the job run stopped: {run.Message}"),
        };
    }

    private static RolloutStatus StatusOfPause(UpdateStatus status)
    {
        var kind = status.State == UpdateState.Paused ? "update" : "rollback";
        return new(RolloutStage.Failed, $"the {kind} is paused: {status.Message}") { Detail = RolloutDetail.Paused };
    }

    private RolloutStatus StatusOfCanaries(UpdateStatus status) => new(RolloutStage.AwaitsPromotion, status.Message)
    {
        Detail = service.Spec.Mode.IsGlobal || HasAllReplicasBesideCanaries()
            ? RolloutDetail.None
            : RolloutDetail.Scaling,
    };

    private bool HasAllReplicasBesideCanaries()
    {
        var replicas = long.CreateSaturating(_state.ReplicasOf(service));
        var known = Active.FindAll(task => task.Status.State.IsTerminal() || !NodeEviction.IsNodeLost(_state, task));
        var unfinished = known.FindAll(task => !Restarts.IsFinal(_state, task));
        // If every replica is a canary, one extra slot may keep an old task as the baseline to compare them with.
        var surge = replicas > 0 && unfinished.Count(new UpToDate(_state, service).Includes) >= replicas ? 1 : 0;
        return known.DistinctBy(task => task.Slot).Count() >= replicas
            && unfinished.DistinctBy(task => task.Slot).Count() - surge <= replicas
            && unfinished.TrueForAll(task => task.Status.CurrentState == TaskState.Running) && !HasStoppingTask();
    }

    private RolloutStatus StatusOfTasks()
    {
        var failed = UpToDateTasks.FindAll(
            task => task.Status.State != TaskState.Complete && Restarts.IsFinal(_state, task));
        if (failed is [var first, ..] && !IsStandalone)
            return new(RolloutStage.Failed, $"task {first.Id} has failed and is not restarted: {first.Status.Error}");
        if (UpToDateTasks.Count < Active.Count || !UpToDateTasks.Except(failed).All(IsReadyOrDone) || HasStoppingTask())
            return new(RolloutStage.Pending, AwaitedJobReason ?? "");
        if (!HasAllTasks())
            return RolloutStatus.Pending;
        var stableAt = LatestOfServing(StableAt);
        if (stableAt > context.Now && (PrecedesRemoval || LatestOfServing(StableWithoutStatedPeriodAt) > context.Now))
            return Unproven(RolloutDetail.Verifying, "waiting to confirm that the tasks are stable");
        if (AwaitedReport(stableAt > context.Now ? StableWithoutStatedPeriodAt : StableAt) is { } awaited)
            return awaited;
        if (failed.Count > 0)
            return new(RolloutStage.Failed, $"{failed.Count} of {UpToDateTasks.Count} tasks failed and will not be "
                + "restarted: the restart policy allows no more attempts");
        return stableAt > context.Now
            ? Unproven(RolloutDetail.Monitoring, "waiting for the monitor period to end")
            : RolloutStatus.Ready;

        RolloutStatus Unproven(RolloutDetail detail, string reason) =>
            new(RolloutStage.Pending, reason, stableAt) { Detail = detail };
    }

    private DateTimeOffset? StableAt(ServiceTask task) =>
        HasCrashed(task) ? RecoveredAt(task) : task.RunningSince + RequiredUptime(task);

    private DateTimeOffset? StableWithoutStatedPeriodAt(ServiceTask task) =>
        HasCrashed(task) ? RecoveredAt(task, Defaults.UpdateMonitor) : task.RunningSince + StableTime;

    /// <returns>null if the node of each serving task has confirmed that the task has lasted until its time</returns>
    internal RolloutStatus? AwaitedReport(Func<ServiceTask, DateTimeOffset?> timeOf)
    {
        var unconfirmed = UpToDateTasks.FindAll(
            task => task.Status.IsServing && !context.Reports.Cover(_state, task, TimeOf(task)));
        if (unconfirmed is not [var first, ..])
            return null;
        var reason = $"waiting for node {_state.Node(first.NodeId)!.Description.Hostname} to report on its tasks";
        return new(RolloutStage.Pending, reason, NodeReports.NextCheck(context.Now, unconfirmed.Max(TimeOf)))
        {
            Detail = RolloutDetail.Verifying,
        };

        DateTimeOffset TimeOf(ServiceTask task) => timeOf(task) ?? DateTimeOffset.MinValue;
    }

    private DateTimeOffset? LatestOfServing(Func<ServiceTask, DateTimeOffset?> timeOf) =>
        UpToDateTasks.Where(task => task.Status.IsServing).Max(timeOf);

    private bool HasStoppingTask() => _state.TasksOf(service.Id).Values.Any(
        task => RollingUpdate.IsStopping(_state, task) && !(IsStandalone && NodeEviction.IsNodeLost(_state, task)));

    /// <summary>A global service has no replica count. It has all tasks if its reconciler plans no change.</summary>
    private bool HasAllTasks() => service.Spec.Mode.IsGlobal
        ? ServiceReconciler.Decide(context with { State = _state.AllNamespaces }, service.Id).Changes.IsEmpty
        : (ulong)UpToDateTasks.DistinctBy(task => task.Slot).Count() == _state.ReplicasOf(service);

    /// <summary>A task must be serving, or complete with no restart due. A migration task must be complete.</summary>
    private bool IsReadyOrDone(ServiceTask task) => task.Status.State == TaskState.Complete
        ? Restarts.IsFinal(_state, task)
        : task.Status.IsServing && !NodeEviction.IsNodeLost(_state, task) && !OneShots.IsMigration(_state, service);

    /// <summary>The task was restarted or replaced after a crash in this deployment, or after repeated ones.</summary>
    private bool HasCrashed(ServiceTask task) => task.Status.Restarts > 0
        ? task.Meta.UpdatedAt > since
        : task.Restart is { Failures: > 0 } restart && (restart.Failures > 1 || restart.NotBefore > since);

    private DateTimeOffset RecoveredAt(ServiceTask task) => RecoveredAt(
        task, IsEstablished(task) && MonitorPeriod > Defaults.UpdateMonitor ? Defaults.UpdateMonitor : MonitorPeriod);

    /// <summary>When the task will have run longer than its crashed predecessors, plus a margin. A container that is
    /// restarted in place records no run time, so it must last for the monitor period.</summary>
    private DateTimeOffset RecoveredAt(ServiceTask task, TimeSpan monitorPeriod)
    {
        if (task.Status.Restarts > 0)
            return task.Meta.UpdatedAt + monitorPeriod;
        var failedPredecessors = FailedBySlot[task.SlotKey].Where(other => other.Revision == task.Revision);
        var runTimes = failedPredecessors.Select(other => other.Meta.UpdatedAt - other.RunningSince);
        var longestRun = runTimes.Where(runTime => runTime < Defaults.StableRun).Max(); // longer runs were healthy
        var margin = monitorPeriod > StableTime ? monitorPeriod : StableTime;
        return (task.RunningSince ?? task.Meta.UpdatedAt) + (longestRun ?? TimeSpan.Zero) + margin;
    }
}
