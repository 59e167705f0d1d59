namespace Orchestrator.Manager.Problems;

internal static class MemoryDiagnosis
{
    public static Finding? Of(string node, string? reason) => string.IsNullOrEmpty(reason)
        ? null
        : new(Severity.Warn, "memory", $"{node} is under memory pressure: {reason}",
            "the node takes no new tasks, and the kernel may kill processes there",
            "limit the memory of the largest tasks (swarmnet top -A), or lower the node's --min-free-memory");
}
