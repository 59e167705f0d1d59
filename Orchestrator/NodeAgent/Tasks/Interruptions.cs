using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Secrets;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// Many programs exit with 0 on SIGTERM. If a shutdown of the engine or the host sent the signal, the task has not
/// completed. An exit that is first seen after such a shutdown is attributed to the shutdown.
/// </summary>
internal static class Interruptions
{
    /// <summary>The task would be reported as complete.</summary>
    public static bool NeedsCheck(TaskRecord task, ContainerObservation container) =>
        container is { State: ContainerState.Exited, ExitCode: 0 }
        && task is { Dropped: false, Stopped: false, Assignment.Desired: < TaskState.Shutdown }
        && !task.Status.State.IsTerminal();

    /// <returns>the container with the reason of its exit: a shutdown, or the output of its health check</returns>
    /// <exception cref="RuntimeException">the engine does not respond</exception>
    public static async Task<ContainerObservation> CheckAsync(
        AgentContext agent, TaskRecord task, ContainerObservation container, CancellationToken ct)
    {
        if (task.Unhealthy && container is { State: ContainerState.Exited, HealthOutput: { Length: > 0 } output })
            container = container with
            {
                LastLine = InertText.Of(await OutputRedaction.HideAsync(agent, task.Assignment, output, ct)),
            };
        if (!NeedsCheck(task, container))
            return container;
        if ((task.Boot.Length > 0 && task.Boot != agent.Uptime().Boot) || await agent.IsHostStopping(agent.Clock, ct))
            return container with { Interruption = "ended by a shutdown of the host" };
        return agent.Runtime is IEngineRuntime engine && await engine.EndedWithEngineAsync(container, ct)
            ? container with { Interruption = "ended by a shutdown of the engine" }
            : container;
    }
}
