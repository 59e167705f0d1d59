using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Stops the main container and the sidecars without ending the task. A pod keeps its network.</summary>
/// <param name="Unhealthy">stops only the main container, which has failed a health check or probe</param>
public sealed record SuspendTask(bool Unhealthy = false) : Step.Call;

/// <summary>Starts the sidecars and the main container again, unless they are already running.</summary>
public sealed record RestartTask : Step.Call;

/// <summary>Chooses the agent's next step for a task whose containers restart in place, without a replacement task.
/// As with a kubelet, they restart after an exit or a failed health check. They also stop and restart for a
/// <see cref="SuspensionStepper">suspension</see>, which takes precedence: a restart would use the volumes.</summary>
/// <remarks>Pure. A restart has three stages:
/// 1. The containers stop or exit. The status gets <c>IsRestarting</c>, and the task gets a time in <c>RestartAt</c>.
/// 2. At that time, <see cref="RestartTask"/> starts them, and <see cref="Restarted"/> clears <c>RestartAt</c>.
/// 3. The task passes its checks like a new one, which clears <c>IsRestarting</c>.</remarks>
internal static class InPlaceStepper
{
    public const string RestartingError = "not ready: starting again";

    /// <param name="defaultStep">the step that the main container would take otherwise</param>
    /// <returns>null if the default step applies</returns>
    public static Step? Decide(TaskRecord task, InspectResult observed, Step defaultStep, DateTimeOffset now)
    {
        if (!CanRestart(task))
            return null;
        if (SuspensionStepper.Begin(task, now) is { } beginSuspension)
            return beginSuspension;
        // Unless all containers were observed, the default step inspects them or reports their removal.
        if (observed is not InspectResult.Present found || (task.IsPod && observed.PodContainers is null))
            return null;
        // A host or engine shutdown has removed the container, so there is nothing to restart.
        if (found.Container is { Interruption: not null, StartedAt: null }) // Interruption names that shutdown
            return null;
        if (SuspensionStepper.IsSuspended(task))
            return SuspensionStepper.Continue(task, found, now);
        if (task.RestartAt is { } due)
            return RestartWhenDue(task, due, now);
        return MayRestartAfterFailure(task, found) ? AfterFailure(task, found.Container, defaultStep, now) : null;
    }

    /// <summary>A task cannot restart if it is terminating, deleted by the managers, or fenced by its node.</summary>
    private static bool CanRestart(TaskRecord task) =>
        task is { IsDeleted: false, Fenced.Length: 0, Status.State: TaskState.Starting or TaskState.Running }
        && task.Assignment.Desired < TaskState.Shutdown && task.Pod?.FinalStatus is null; // set on a terminating pod

    /// <summary>The task is stopping or stopped, and will start again.</summary>
    public static bool IsDown(TaskRecord task) =>
        !task.Status.State.IsTerminal() && (SuspensionStepper.IsSuspended(task) || task.RestartAt is not null);

    /// <summary>Resets the task for its new run, discarding the probe results of the previous run.</summary>
    public static TaskRecord Restarted(TaskRecord task) => task with
    {
        RestartAt = null, Started = true, DrainingSince = null, LongRequests = null,
        Unhealthy = false, IsReady = false, ReadinessError = "", LivenessError = "", IsPrimary = false,
    };

    public static TaskStatus RestartingStatus(TaskRecord task, DateTimeOffset now) => task.Status with
    {
        IsRestarting = true,
        IsPrimary = false,
        Message = "waiting to start again",
        StoredMinReady = MinReadyKind.None, // cancels a minReadySeconds period
        Timestamp = now > task.Status.Timestamp ? now : task.Status.Timestamp,
    };

    private static Step RestartWhenDue(TaskRecord task, DateTimeOffset due, DateTimeOffset now)
    {
        // An exclusive task may have been replaced on another node. Its desired state is therefore held at Ready while
        // the node has no lease from the leader, and after an agent restart until the assignments arrive.
        if (task.IsExclusive() && task.Assignment.Desired <= TaskState.Ready)
            return new Step.Wait(null);
        // A due time beyond the longest backoff means that the clock was set back.
        return due > now && due <= now + PodProgress.RestartBackoff.Cap ? new Step.Wait(due) : new RestartTask();
    }

    /// <summary>The restart policy must have attempts left. A pod also needs its pause container's network.</summary>
    private static bool MayRestartAfterFailure(TaskRecord task, InspectResult.Present observed) =>
        task.Assignment.InPlaceRestart is { } policy
        && (policy.MaxAttempts is null || (ulong)task.Status.Restarts < policy.MaxAttempts)
        && (!task.IsPod || new PodView(task, observed).Pause?.State == ContainerState.Running);

    /// <summary>Replaces a step that would end the task with one that leads to a restart.</summary>
    private static Step? AfterFailure(
        TaskRecord task, ContainerObservation container, Step defaultStep, DateTimeOffset now) => defaultStep switch
    {
        Step.Stop { Unhealthy: true } => new SuspendTask(Unhealthy: true),
        Step.Report end when container.State == ContainerState.Exited => AfterExit(task, container, end.Status, now),
        _ => null,
    };

    private static Step.Report? AfterExit(
        TaskRecord task, ContainerObservation exited, TaskStatus finalStatus, DateTimeOffset now)
    {
        var restartsOnlyFailures = task.Assignment.InPlaceRestart!.Condition == RestartCondition.OnFailure;
        if (restartsOnlyFailures && finalStatus.State == TaskState.Complete)
            return null;
        if (exited.Interruption is null || task.Unhealthy)
            return ScheduleRestart(task, exited, finalStatus, now);
        // A host or engine shutdown has ended the container, which does not count as a restart.
        var status = RestartingStatus(task, now).WithError(RestartingError) with { Container = finalStatus.Container };
        return new Step.Report(status) { RestartAt = now + PodProgress.RestartBackoff.Delay(1, random: 0) };
    }

    private static Step.Report ScheduleRestart(
        TaskRecord task, ContainerObservation exited, TaskStatus finalStatus, DateTimeOffset now)
    {
        // Consecutive short runs lengthen the delay, as in CrashLoopBackOff.
        var ranStably = (exited.FinishedAt ?? now) - exited.StartedAt >= PodProgress.StableRun;
        var shortRuns = ranStably ? 1 : task.ShortRuns + 1;
        var reason = finalStatus.Error.Length > 0 ? finalStatus.Error : "the container has exited";
        var errorDetails = (finalStatus.StoredDetails ?? TaskError.Other) with { Kind = TaskErrorKind.Restarting };
        var status = RestartingStatus(task, now).WithError($"restarting: {reason}", errorDetails) with
        {
            Container = finalStatus.Container,
            Restarts = task.Status.Restarts + 1,
        };
        return new Step.Report(status)
        {
            RestartAt = now + PodProgress.RestartBackoff.Delay(shortRuns, random: 0), ShortRuns = shortRuns,
        };
    }
}
