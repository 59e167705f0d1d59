using Orchestrator.Core.Options;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>The values of a container's <see cref="ResourceOptions"/>. 0 selects the engine's default.</summary>
public readonly record struct ResourceTuning(long MemoryAndSwapBytes, int CpuShares, long SoftMemoryBytes)
{
    /// <summary>The engine refuses a lower soft limit, and one above the hard limit.</summary>
    private const long MinSoftMemoryBytes = 6 << 20;

    public static ResourceTuning Of(IReadOnlyDictionary<string, string> labels, ResourceRequirements? resources)
    {
        var (reserved, limit) = (resources?.Reservations?.MemoryBytes ?? 0, resources?.Limits?.MemoryBytes ?? 0);
        var soft = reserved > 0 && ResourceOptions.SoftMemoryLimit.Read(labels)
            ? Math.Max(MinSoftMemoryBytes, limit > 0 ? Math.Min(reserved, limit) : reserved)
            : 0;
        return new(ResourceOptions.MemoryAndSwap.Read(labels), ResourceOptions.CpuShares.Read(labels), soft);
    }
}
