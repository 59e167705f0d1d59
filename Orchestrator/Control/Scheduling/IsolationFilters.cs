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

    private static string? MissingRuntime(TaskGroupContext group, Candidate candidate)
    {
        foreach (var name in group.Request.Runtimes)
            if (!candidate.Node.HasRuntime(name))
                return name;
        return null;
    }
}
