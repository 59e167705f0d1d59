namespace Orchestrator.Control.Scheduling;

/// <summary>A node's allocatable resources.</summary>
public static class Capacities
{
    public static NodeResources Of(NodeDescription node, double overcommit) =>
        overcommit <= 0 && node.Reserved is { NanoCpus: 0, MemoryBytes: 0 }
            ? node.Resources
            : Adjusted(node, overcommit);

    private static NodeResources Adjusted(NodeDescription node, double overcommit) => node.Resources with
    {
        NanoCpus = Allocatable(node.Resources.NanoCpus, node.Reserved.NanoCpus, overcommit),
        MemoryBytes = Allocatable(node.Resources.MemoryBytes, node.Reserved.MemoryBytes, overcommit),
    };

    private static long Allocatable(long total, long reserved, double overcommit)
    {
        var left = Math.Max(0, total - reserved);
        // Decimal arithmetic keeps rounding errors from putting a node over capacity. The nearest double to 0.29 is
        // below it, so the rounding recovers the number that the user wrote.
        return overcommit <= 0
            ? left
            : (long)decimal.Min(long.MaxValue, decimal.Floor(left * (1 + decimal.Round((decimal)overcommit, 12))));
    }
}
