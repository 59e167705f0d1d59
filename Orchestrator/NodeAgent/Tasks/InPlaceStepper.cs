using Orchestrator.Core.Options;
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
/// <see cref="Suspension"/>, while a backup, restore or move needs the task's volumes. A suspension takes precedence,
/// because a restart would use the volumes. Pure.</summary>
internal static class InPlaceStepper
{
    private const string RestartingError = "not ready: starting again";

    /// <param name="defaultStep">the step that the main container would take otherwise</param>
    /// <returns>null if the default step applies</returns>
    public static Step? Decide(TaskRecord task, InspectResult observed, Step defaultStep, DateTimeOffset now)
    {
        if (!CanRestart(task))
            return null;
        if (task.Assignment is { Suspension: { } requested, DefersSuspension: false } // the managers allow it now
            && requested.PhaseIn(task.Status) is null) // and it has not begun yet
            return new Step.Report(Restarting(task, now).WithError($"stopped: {requested.Reason}") with
            {
                Suspension = new() { Number = requested.Number, Since = now },
            });
        // Unless all containers were observed, the default step inspects them or reports their removal.
        if (observed is not InspectResult.Present found || (task.IsPod && observed.PodContainers is null))
            return null;
        // A host or engine shutdown has removed the container, so there is nothing to restart.
        if (found.Container is { Interruption: not null, StartedAt: null }) // Interruption names that shutdown
            return null;
        if (IsSuspended(task))
            return WhileSuspended(task, found, now);
        if (task.RestartAt is { } due)
            return RestartWhenDue(task, due, now);
        return AfterFailure(task, found, defaultStep, now);
    }

    /// <summary>A task cannot restart if it is terminating, deleted by the managers, or fenced by its node.</summary>
    private static bool CanRestart(TaskRecord task) =>
        task is { IsDeleted: false, Fenced.Length: 0, Status.State: TaskState.Starting or TaskState.Running }
        && task.Assignment.Desired < TaskState.Shutdown && task.Pod?.FinalStatus is null; // set on a terminating pod

    /// <summary>The task is stopping or stopped, and will start again.</summary>
    public static bool IsDown(TaskRecord task) =>
        !task.Status.State.IsTerminal() && (IsSuspended(task) || task.RestartAt is not null);

    /// <summary>The task's latest suspension is over, so it may write to the volume.</summary>
    public static bool HasResumed(TaskRecord task, string engineName) =>
        task.Status.Suspension?.Phase == SuspensionPhase.Resumed && !task.Status.State.IsTerminal()
        && VolumesOf(task.Assignment).Contains(engineName);

    /// <summary>The Docker names of the task's volumes, whose backups must be cancelled before it restarts. A former
    /// leader's backup may still be reading after its suspension ended, so all required volumes count.</summary>
    public static IEnumerable<string> VolumesOf(Assignment task) =>
        task.RequiredVolumes.Select(volume => volume.EngineName).Concat(task.Suspension?.Volumes ?? []);

    /// <summary>Resets the task for its new run, discarding the probe results of the previous run.</summary>
    public static TaskRecord Restarted(TaskRecord task) => task with
    {
        RestartAt = null, Started = true, DrainingSince = null, LongRequests = null,
        Unhealthy = false, IsReady = false, ReadinessError = "", LivenessError = "", IsPrimary = false,
    };

    private static TaskStatus Restarting(TaskRecord task, DateTimeOffset now) => task.Status with
    {
        IsRestarting = true,
        IsPrimary = false,
        Message = "waiting to start again",
        StoredMinReady = MinReadyKind.None, // cancels a minReadySeconds period
        Timestamp = now > task.Status.Timestamp ? now : task.Status.Timestamp,
    };

    private static bool IsSuspended(TaskRecord task) =>
        task.Status.Suspension is { Phase: not SuspensionPhase.Resumed };

    private static Step WhileSuspended(TaskRecord task, InspectResult.Present observed, DateTimeOffset now)
    {
        var progress = task.Status.Suspension!;
        var isRunning = (observed.PodContainers ?? []).Append(observed.Container)
            .Any(container => container is { State: ContainerState.Running, NameInPod: not PodRole.Pause });
        // The suspension's time limit does not shorten the grace period: a database must be able to shut down cleanly.
        if (isRunning && progress.Phase == SuspensionPhase.Stopping)
            return TaskStepper.Drain(task, observed, now) ?? new SuspendTask();
        // The suspension ends at its deadline, or if a container runs again although it had stopped.
        var deadline = ResumeTimeOf(task, progress, now);
        if (isRunning || deadline <= now)
            return ReportPhase(SuspensionPhase.Resumed, RestartingError) with { RestartAt = now };
        return progress.Phase == SuspensionPhase.Stopping
            ? ReportPhase(SuspensionPhase.Stopped, task.Status.Error)
            : new Step.Wait(deadline) { IsWatching = true }; // a container event also ends the wait

        Step.Report ReportPhase(SuspensionPhase phase, string error) => new(task.Status.WithError(error) with
        {
            Suspension = progress with
            {
                Phase = phase,
                WasKilled = progress.WasKilled
                    || observed.Container is { ExitCode: ContainerStatus.SigkillExitCode, OutOfMemory: false },
            },
            Container = new ContainerStatus { ContainerId = task.ContainerId },
            Containers = new PodView(task, observed).Statuses,
        });
    }

    /// <returns>null for an exclusive task (at most one per replica), which only a manager may resume</returns>
    private static DateTimeOffset? ResumeTimeOf(TaskRecord task, SuspensionStatus progress, DateTimeOffset now)
    {
        if (task.Assignment.Suspension is not { } requested)
            return now;
        if (IsExclusive(task))
            return null;
        // If the clock was set back, the time that has passed is unknown.
        return now < progress.Since ? now : progress.Since + requested.Limit;
    }

    private static Step RestartWhenDue(TaskRecord task, DateTimeOffset due, DateTimeOffset now)
    {
        if (IsExclusive(task) && task.Assignment.Desired <= TaskState.Ready)
            return new Step.Wait(null);
        // A due time beyond the longest backoff means that the clock was set back.
        return due > now && due <= now + PodProgress.RestartBackoff.Cap ? new Step.Wait(due) : new RestartTask();
    }

    private static Step? AfterFailure(
        TaskRecord task, InspectResult.Present observed, Step defaultStep, DateTimeOffset now)
    {
        if (task.Assignment.InPlaceRestart is not { } policy || (ulong)task.Status.Restarts >= policy.MaxAttempts)
            return null;
        if (task.IsPod && new PodView(task, observed).Pause?.State != ContainerState.Running)
            return null; // the pause container owns the pod's network
        if (defaultStep is Step.Stop { Unhealthy: true })
            return new SuspendTask(Unhealthy: true);
        if (observed.Container is not { State: ContainerState.Exited } exited
            || defaultStep is not Step.Report { Status: var finalStatus })
            return null;
        if (finalStatus.State == TaskState.Complete && policy.Condition == RestartCondition.OnFailure)
            return null;
        // A host or engine shutdown does not count as a restart.
        if (exited.Interruption is not null && !task.Unhealthy)
        {
            var status = Restarting(task, now).WithError(RestartingError) with { Container = finalStatus.Container };
            return new Step.Report(status) { RestartAt = now + PodProgress.RestartBackoff.Delay(1, random: 0) };
        }
        return ScheduleRestart(task, exited, finalStatus, now);
    }

    private static Step.Report ScheduleRestart(
        TaskRecord task, ContainerObservation exited, TaskStatus finalStatus, DateTimeOffset now)
    {
        // Consecutive short runs lengthen the delay, as in CrashLoopBackOff.
        var ranStably = (exited.FinishedAt ?? now) - exited.StartedAt >= PodProgress.StableRun;
        var shortRuns = ranStably ? 1 : task.ShortRuns + 1;
        var reason = finalStatus.Error.Length > 0 ? finalStatus.Error : "the container has exited";
        var errorDetails = (finalStatus.StoredDetails ?? TaskError.Other) with { Kind = TaskErrorKind.Restarting };
        var status = Restarting(task, now).WithError($"restarting: {reason}", errorDetails) with
        {
            Container = finalStatus.Container,
            Restarts = task.Status.Restarts + 1,
        };
        return new Step.Report(status)
        {
            RestartAt = now + PodProgress.RestartBackoff.Delay(shortRuns, random: 0), ShortRuns = shortRuns,
        };
    }

    private static bool IsExclusive(TaskRecord task) => ServiceOptions.Exclusive.Read(task.Assignment.ServiceLabels);
}
