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

/// <param name="Reason">empty if the tasks explain the stage</param>
/// <param name="RequeueAt">when to evaluate again, because time alone can change the stage</param>
public sealed record RolloutStatus(RolloutStage Stage, string Reason = "", DateTimeOffset? RequeueAt = null)
{
    public static RolloutStatus Ready { get; } = new(RolloutStage.Ready);

    public static RolloutStatus Pending { get; } = new(RolloutStage.Pending);
}

/// <summary>Decides whether a service's current version is ready, like <c>kubectl rollout status</c>. Pure.</summary>
/// <remarks>A task is ready once it has served for <see cref="RequiredUptime"/>. After a crash, it must instead outlast
/// its crashed predecessors. A migration, which is a service whose completion others await, must complete.</remarks>
/// <param name="since">the start of the deployment; a single crash before that time is ignored</param>
internal sealed class ServiceRollout(ReconcileContext context, Service service, DateTimeOffset since)
{
    /// <summary>A task must run this long to rule out a crash right after its start.</summary>
    public static readonly TimeSpan StableTime = TimeSpan.FromSeconds(1.5);

    private readonly StateSnapshot _state = context.State;

    public Service Service => service;

    /// <summary>Set if services are pruned next. Pruning waits until new tasks outlast the monitor period.</summary>
    public bool IsMonitored { get; init; }

    public List<ServiceTask> UpToDateTasks => field ??= Active.FindAll(new UpToDate(_state, service).Includes);

    /// <summary>The tasks of any version that should run, except those of a global service on down nodes.</summary>
    private List<ServiceTask> Active => field ??=
    [
        .. _state.ActiveTasksOf(service.Id).Where(task => task.Run == (service.Job?.LastRun ?? 0)
            && !(service.Spec.Mode.IsGlobal && NodeEviction.IsNodeLost(_state, task))),
    ];

    public RolloutStatus Decide()
    {
        if (service.IsHeld) // a one-shot that its release skips
            return RolloutStatus.Ready;
        if (service.Spec.Mode.IsJob)
            return StatusOfJob();
        return UpdateGate.StatusOf(_state, service) switch
        {
            { State: UpdateState.Paused, Canary: > 0, HasFailed: false } canary =>
                new(RolloutStage.AwaitsPromotion, canary.Message),
            { IsPaused: true } paused => new(RolloutStage.Failed, paused.Message),
            { IsInProgress: true } status => new(RolloutStage.Pending, AwaitedJobReason ?? status.Message),
            _ => StatusOfTasks(),
        };
    }

    /// <summary>The task has replaced a crashed one, and has not yet run longer than its predecessors.</summary>
    public bool IsRecovering(ServiceTask task) =>
        HasCrashed(task) && !(task.Status.IsServing && RecoveredAt(task) <= context.Now);

    private TimeSpan MonitorPeriod => service.Spec.Update?.Monitor ?? Defaults.UpdateMonitor;

    /// <summary>True if pruning or a cutover of HTTP routes follows, or the user has set a monitor period.</summary>
    private bool NeedsMonitoring =>
        IsMonitored || !service.PendingRoutes.IsEmpty || service.Spec.Update?.Monitor is not null;

    /// <summary>The monitor period applies only if no rolling update has monitored the tasks already.</summary>
    private TimeSpan RequiredUptime =>
        NeedsMonitoring && service.UpdateStatus is null && MonitorPeriod > StableTime ? MonitorPeriod : StableTime;

    private string? AwaitedJobReason =>
        OneShotWaits.DescribeAwaited(_state, service) is { } name ? $"waiting for {name}" : null;

    /// <summary>A deployment does not wait for the runs of a scheduled job.</summary>
    private RolloutStatus StatusOfJob()
    {
        if (ServiceOptions.Schedule.IsSet(service.Spec) || service.Job?.Newest is not { } run)
            return RolloutStatus.Ready;
        return run.Outcome switch
        {
            JobOutcome.Active => new(RolloutStage.Pending, AwaitedJobReason ?? ""),
            JobOutcome.Complete => RolloutStatus.Ready,
            _ => new(RolloutStage.Failed, $"the job's run has not completed: {run.Message}"),
        };
    }

    private RolloutStatus StatusOfTasks()
    {
        var failed = UpToDateTasks.Find(
            task => task.Status.State != TaskState.Complete && Restarts.IsFinal(_state, task));
        if (failed is not null)
            return new(RolloutStage.Failed, $"task {failed.Id} has failed and is not restarted: {failed.Status.Error}");
        if (!AreAllTasksReplacedAndReady())
            return new(RolloutStage.Pending, AwaitedJobReason ?? "");
        var stableAt = UpToDateTasks.Where(task => task.Status.IsServing)
            .Max(task => HasCrashed(task) ? RecoveredAt(task) : task.RunningSince + RequiredUptime);
        if (stableAt > context.Now)
            return new(RolloutStage.Pending, "waiting to confirm that the tasks are stable", stableAt);
        return HasAllTasks() ? RolloutStatus.Ready : RolloutStatus.Pending;
    }

    private bool AreAllTasksReplacedAndReady() =>
        UpToDateTasks.Count >= Active.Count && UpToDateTasks.TrueForAll(IsReadyOrDone)
        && !_state.TasksOf(service.Id).Values.Any(task => RollingUpdate.IsStopping(_state, task));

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

    /// <summary>When the task will have run longer than its crashed predecessors, plus a margin. A container that is
    /// restarted in place records no run time, so it must last for the monitor period.</summary>
    private DateTimeOffset RecoveredAt(ServiceTask task)
    {
        if (task.Status.Restarts > 0)
            return task.Meta.UpdatedAt + MonitorPeriod;
        var failedPredecessors = _state.TasksOf(service.Id).Values.Where(
            other => other.SlotKey == task.SlotKey && other.Revision == task.Revision && TaskExits.HasFailed(other));
        var runTimes = failedPredecessors.Select(other => other.Meta.UpdatedAt - other.RunningSince);
        var longestRun = runTimes.Where(runTime => runTime < Defaults.StableRun).Max(); // longer runs were healthy
        var margin = MonitorPeriod > StableTime ? MonitorPeriod : StableTime;
        return (task.RunningSince ?? task.Meta.UpdatedAt) + (longestRun ?? TimeSpan.Zero) + margin;
    }
}
