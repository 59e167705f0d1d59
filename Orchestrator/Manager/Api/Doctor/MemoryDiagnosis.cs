using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>Reports nodes that take no new tasks because they are under memory pressure.</summary>
internal static class MemoryDiagnosis
{
    private const int MaxFindings = 20;

    /// <param name="self">has a finding of its own</param>
    public static IEnumerable<Finding> Of(StateSnapshot state, NodeId? self) => state.Nodes.Values
        .Where(node => node.IsReady && node.Id != self)
        .SelectMany(node => Of($"node {node.Description.Hostname}", MemoryPressure.Of(node)))
        .Take(MaxFindings);

    public static IEnumerable<Finding> Of(string node, string? reason) => string.IsNullOrEmpty(reason) ? [] :
    [
        new Finding(Severity.Warn, "memory", $"{node} is under memory pressure: {reason}",
            "the node takes no new tasks, and the kernel may kill processes there",
            "limit the memory of the largest tasks (swarmnet top -A), or lower the node's --min-free-memory"),
    ];
}
