using Orchestrator.Control.Upgrades;

namespace Orchestrator.Control.Scheduling;

/// <summary>Scheduler filters that reject the nodes on which a task would be less isolated than its spec says.
/// </summary>
internal static class IsolationFilters
{
    public static NodeFilter Runtime { get; } = NodeFilter.Of(
        "container runtime", FilterScope.Static, (group, candidate) => MissingRuntime(group, candidate) is null,
        "missing runtime on", RequeueEvents.NodeContent,
        (group, candidate) => new(
            $"requires the runtime {MissingRuntime(group, candidate)}, which the node does not report",
            ContainerRuntimes.InstallAdvice(MissingRuntime(group, candidate)!)));

    /// <remarks>An upgraded node starts to report its runtimes, which is a change of its content.</remarks>
    public static NodeFilter Socket { get; } = NodeFilter.Of(
        "read-only socket", FilterScope.Static,
        (group, candidate) => !group.Request.UsesInspectSocket || candidate.Node.HasInspectSockets(),
        "read-only Docker socket not supported on", RequeueEvents.NodeReady | RequeueEvents.NodeContent,
        (_, _) => new(
            "the node's version would allow changes through the read-only mount of the Docker socket",
            $"upgrade the node, or set the label {ServiceOptions.DockerSocket.Label} to read-only or cluster"));

    public static NodeFilter Metadata { get; } = NodeFilter.Of(
        "cloud metadata", FilterScope.Static,
        (group, candidate) => !group.Request.BlocksMetadata || candidate.Node.FiltersMetadata(),
        "blocking of cloud metadata not supported on",
        RequeueEvents.NodeReady | RequeueEvents.NodeContent | RequeueEvents.TaskPlaced,
        (_, _) => new(
            "the node's version would let the task reach a cloud's metadata service",
            $"upgrade the node, or set the label {IsolationOptions.CloudMetadata.Label} to allow"));

    private static string? MissingRuntime(TaskGroupContext group, Candidate candidate)
    {
        foreach (var name in group.Request.Runtimes)
            if (!candidate.Node.HasRuntime(name))
                return name;
        return null;
    }
}
