namespace Orchestrator.Model.Words;

public static class MemoryLabels
{
    /// <summary>The engine label of a node under memory pressure. Its value is the reason.</summary>
    public const string Pressure = "swarmnet.memory-pressure";

    /// <summary>The cluster label that enables evictions under memory pressure.</summary>
    public const string Eviction = "swarmnet.memory-eviction";
}
