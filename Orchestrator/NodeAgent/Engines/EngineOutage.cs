using Orchestrator.Core.Options;
using Orchestrator.Core.StoredData;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Engines;

/// <summary>Decides a task's status while its Docker engine does not respond. A task whose processes still run keeps
/// its status (live-restore, or a hung engine). Other tasks are reported as ended, so they are replaced.</summary>
/// <param name="Duration">the time since the engine first failed to respond</param>
/// <param name="IsStopped">true if connections fail; false if the engine hangs, and may still run a request</param>
internal readonly record struct EngineOutage(TimeSpan Duration, bool IsStopped)
{
    /// <summary>How long to wait for an engine that is only restarting, and will report the real exit codes.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(15);

    /// <param name="isDead">the task's main container has no process</param>
    /// <param name="hasLiveSidecar">an init container or sidecar still has a process</param>
    /// <returns>null when the status stays as it is</returns>
    public TaskStatus? StatusOf(TaskRecord task, bool isDead, DateTimeOffset now, bool hasLiveSidecar = false)
    {
        var status = task.Status;
        var mayHaveContainer = task.ContainerId.Length > 0 || status.State > TaskState.Ready; // Starting or later
        var mayStillRun = mayHaveContainer && !isDead;
        if (status.State.IsTerminal() || mayStillRun)
            return null;
        // An error takes the task out of the load balancer at once.
        if (Duration < Grace || hasLiveSidecar)
            return status.IsServing ? status.WithError(StoredMessages.EngineOutage) with { Timestamp = now } : null;
        var hasRun = task.Started || status.State == TaskState.Running;
        var isStartInFlight = !hasRun && !IsStopped && status.State == TaskState.Starting;
        // A hung engine may still start the task after it was replaced, which is unsafe if it must never run twice.
        if (isStartInFlight && MustNotRunTwice(task.Assignment))
            return null;
        return FinalStatusOf(task, hasRun, now);
    }

    private static TaskStatus FinalStatusOf(TaskRecord task, bool hasRun, DateTimeOffset now)
    {
        var shutdown = TerminalStatus.OnShutdown(container: null, now) with
        {
            Container = task.ContainerId.Length > 0 ? new ContainerStatus { ContainerId = task.ContainerId } : null,
            Containers =
            [
                .. task.Status.Containers.Select(container => container.State == PodContainerState.Running
                    ? container with { State = PodContainerState.Exited, IsReady = false }
                    : container),
            ],
        };
        if (task.Pod?.FinalStatus is { } savedFinalStatus) // decided when the pod's containers began to stop
            return savedFinalStatus with
            {
                Timestamp = now, Container = savedFinalStatus.Container ?? shutdown.Container,
                Containers = shutdown.Containers,
            };
        if (task.Assignment.Desired >= TaskState.Shutdown)
            return shutdown;
        if (!hasRun)
            return shutdown with
            {
                State = TaskState.Orphaned, Message = "not started", Error = "the engine is unavailable",
            };
        var failed = shutdown with { State = TaskState.Failed, Message = "failed" };
        return task.Unhealthy
            ? failed.WithError(TerminalStatus.UnhealthyReason(task))
            : failed.WithError(StoredMessages.EngineOutage, TaskError.Of(TaskErrorKind.EngineEvent));
    }

    public void Apply(IEngineRuntime engine, RunnerTable runners, DateTimeOffset now)
    {
        var active = runners.All().Select(runner => (Runner: runner, runner.View.Task))
            .Where(pair => !pair.Task.Status.State.IsTerminal()).ToArray();
        var containerIds = active.SelectMany(pair => pair.Task.PodContainerIds().Append(pair.Task.ContainerId));
        var dead = engine.FindDead(containerIds.Where(id => id.Length > 0));
        foreach (var (runner, task) in active)
        {
            var hasLiveSidecar = !task.PodContainerIds().All(dead.Contains);
            if (StatusOf(task, dead.Contains(task.ContainerId), now, hasLiveSidecar) is not { } status)
                continue;
            // A program may have saved its data when the engine stopped it.
            var volumes = task.PodContainerIds().Append(task.ContainerId).SelectMany(id => engine.CheckVolumes(id))
                .Where(volume => task.Status.Volumes.Any(known => known.EngineName == volume.EngineName));
            runner.Report(task, status with { Volumes = [.. volumes] });
        }
    }

    private static bool MustNotRunTwice(Assignment task) =>
        ServiceOptions.Exclusive.Read(task.ServiceLabels) || WritableMounts.Exist(task.Template);
}
