using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Chooses the steps of a suspension: a stop of a task's containers while a backup, restore or move needs its
/// volumes. The managers request it in the assignment, and the node reports its phase in the status. Pure.</summary>
/// <remarks>The phases are Stopping, then Stopped once no container runs, then Resumed when the managers withdraw the
/// request or its time limit passes. <see cref="InPlaceStepper"/> then starts the containers again.</remarks>
internal static class SuspensionStepper
{
    public static bool IsSuspended(TaskRecord task) =>
        task.Status.Suspension is { Phase: not SuspensionPhase.Resumed };

    /// <summary>The task's latest suspension is over, so it may write to the volume.</summary>
    public static bool HasResumed(TaskRecord task, string engineName) =>
        task.Status.Suspension?.Phase == SuspensionPhase.Resumed && !task.Status.State.IsTerminal()
        && VolumesOf(task.Assignment).Contains(engineName);

    /// <summary>The Docker names of the task's volumes, whose backups must be cancelled before it restarts. A former
    /// leader's backup may still be reading after its suspension ended, so all required volumes count.</summary>
    public static IEnumerable<string> VolumesOf(Assignment task) =>
        task.RequiredVolumes.Select(volume => volume.EngineName).Concat(task.Suspension?.Volumes ?? []);

    /// <returns>the report of the phase Stopping; null unless a new suspension may begin now</returns>
    public static Step.Report? Begin(TaskRecord task, DateTimeOffset now)
    {
        // The managers defer a suspension while other nodes may still send connections to the task.
        if (task.Assignment.Suspension is not { } requested || task.Assignment.DefersSuspension)
            return null;
        if (requested.PhaseIn(task.Status) is not null)
            return null; // this suspension has already begun
        return new(InPlaceStepper.RestartingStatus(task, now).WithError($"stopped: {requested.Reason}") with
        {
            Suspension = new() { Number = requested.Number, Since = now },
        });
    }

    public static Step Continue(TaskRecord task, InspectResult.Present observed, DateTimeOffset now)
    {
        var progress = task.Status.Suspension!;
        var isRunning = (observed.PodContainers ?? []).Append(observed.Container)
            .Any(container => container is { State: ContainerState.Running, NameInPod: not PodRole.Pause });
        // The suspension's time limit does not shorten the grace period: a database must be able to shut down cleanly.
        if (isRunning && progress.Phase == SuspensionPhase.Stopping)
            return ConnectionDrain.Next(task, observed, now) ?? new SuspendTask();
        // The suspension ends at its deadline, or if a container runs again although it had stopped.
        var deadline = ResumeTimeOf(task, progress, now);
        if (isRunning || deadline <= now)
            return ReportPhase(SuspensionPhase.Resumed, InPlaceStepper.RestartingError) with { RestartAt = now };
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
        if (task.IsExclusive())
            return null;
        // If the clock was set back, the time that has passed is unknown.
        return now < progress.Since ? now : progress.Since + requested.Limit;
    }
}
