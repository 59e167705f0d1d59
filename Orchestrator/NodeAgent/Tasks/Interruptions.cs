using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Secrets;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// Detects whether a host or engine shutdown (an interruption) has ended a container. The exit code does not show it:
/// programs exit with any code on SIGTERM. An exit that is first seen after such an event is attributed to the event.
/// </summary>
internal static class Interruptions
{
    /// <summary>True if the task would otherwise be reported as complete or failed.</summary>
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

    /// <returns>the container with the reason of its exit: an interruption, or the output of its health check</returns>
    /// <exception cref="RuntimeException">the engine does not respond</exception>
    public static async Task<ContainerObservation> CheckAsync(
        AgentContext agent, TaskRecord task, ContainerObservation container, CancellationToken ct)
    {
        if (task.Unhealthy && container is { State: ContainerState.Exited, HealthOutput: { Length: > 0 } output })
            container = container with
            {
                LastLine = SanitizedText.Of(await OutputRedaction.RedactAsync(agent, task.Assignment, output, ct)),
            };
        return container.Interruption is null && NeedsCheck(task, container)
            ? container with { Interruption = await FindAsync(agent, task, container, ct) }
            : container;
    }

    /// <summary>For a main container that does not exist.</summary>
    /// <returns>an exited container in its place, if it has vanished in an interruption; otherwise null</returns>
    /// <exception cref="RuntimeException">the engine does not respond</exception>
    public static async Task<ContainerObservation?> CheckMissingAsync(
        AgentContext agent, TaskRecord task, CancellationToken ct)
    {
        var missing = new ContainerObservation(task.ContainerId, task.TaskId, ContainerState.Exited);
        return NeedsCheck(task, null) && await FindAsync(agent, task, missing, ct) is { } interruption
            ? missing with { Interruption = interruption, Error = "the container no longer exists" }
            : null;
    }

    private static async Task<TaskErrorKind?> FindAsync(
        AgentContext agent, TaskRecord task, ContainerObservation container, CancellationToken ct)
    {
        if ((task.Boot.Length > 0 && task.Boot != agent.Uptime().Boot) || await agent.IsHostStopping(agent.Clock, ct))
            return TaskErrorKind.HostEvent;
        // Without a start time, the last status gives a time at which the container still existed.
        var known = container with { StartedAt = container.StartedAt ?? task.Status.Timestamp };
        return agent.Runtime is IEngineRuntime engine && await engine.EndedWithEngineAsync(known, ct)
            ? TaskErrorKind.EngineEvent
            : null;
    }
}
