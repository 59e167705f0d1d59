using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Secrets;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Finds the cause of a container's exit that its exit code does not show: a failed health check, or an
/// interruption by a host or engine shutdown. Programs exit with any code on SIGTERM, so an exit that is first seen
/// after a shutdown is attributed to that shutdown.</summary>
internal static class Interruptions
{
    /// <summary>Whether the task should run, but its container has ended or vanished for no known cause.</summary>
    /// <param name="container">null if it does not exist</param>
    public static bool NeedsCheck(TaskRecord task, ContainerObservation? container)
    {
        if (task is not { IsDeleted: false, Stopped: false, Assignment.Desired: < TaskState.Shutdown }
            || task.Status.State.IsTerminal())
            return false;
        if (container is null)
            return task.Status.State >= TaskState.Ready && task.ContainerId.Length > 0;
        // A host that crashes may lose the record of the start.
        return container.State == ContainerState.Created
            ? task.Started
            : container.State == ContainerState.Exited && !TerminalStatus.IsOomKill(container);
    }

    /// <returns>the container with the output of its failed health check and its interruption, if any</returns>
    /// <exception cref="RuntimeException">the engine does not respond</exception>
    public static async Task<ContainerObservation> CheckAsync(
        AgentContext agent, TaskRecord task, ContainerObservation container, CancellationToken ct)
    {
        if (task.Unhealthy && container is { State: ContainerState.Exited, HealthOutput: { Length: > 0 } output })
            container = container with
            {
                LastLine = SanitizedText.Of(await QuotedOutput.RedactAsync(agent, task.Assignment, output, ct)),
            };
        if (container.Interruption is not null || !NeedsCheck(task, container))
            return container;
        if (await FindInterruptionAsync(agent, task, container, ct) is { } interruption)
            return container with { Interruption = interruption };
        return container is { State: ContainerState.Exited, ExitCode: 0 } && agent.Runtime is IEngineRuntime engine
            ? container with { WasSignaled = await engine.WasSignaledAsync(container.ContainerId, ct) }
            : container;
    }

    /// <summary>For a main container that does not exist.</summary>
    /// <returns>an exited container in its place, if it has vanished in an interruption; otherwise null</returns>
    /// <exception cref="RuntimeException">the engine does not respond</exception>
    public static async Task<ContainerObservation?> CheckMissingAsync(
        AgentContext agent, TaskRecord task, CancellationToken ct)
    {
        var missing = new ContainerObservation(task.ContainerId, task.TaskId, ContainerState.Exited);
        return NeedsCheck(task, null) && await FindInterruptionAsync(agent, task, missing, ct) is { } interruption
            ? missing with { Interruption = interruption, Error = "the container no longer exists" }
            : null;
    }

    private static async Task<TaskErrorKind?> FindInterruptionAsync(
        AgentContext agent, TaskRecord task, ContainerObservation container, CancellationToken ct)
    {
        var hasRebooted = task.Boot.Length > 0 && task.Boot != agent.Uptime().Boot;
        if (hasRebooted || await agent.IsHostStopping(agent.Clock, ct))
            return TaskErrorKind.HostEvent;
        // Without a start time, the last status gives a time at which the container still existed.
        var known = container with { StartedAt = container.StartedAt ?? task.Status.Timestamp };
        return agent.Runtime is IEngineRuntime engine && await engine.EndedWithEngineAsync(known, ct)
            ? TaskErrorKind.EngineEvent
            : null;
    }
}
