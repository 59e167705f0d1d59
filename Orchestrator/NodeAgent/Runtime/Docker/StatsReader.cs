using Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

internal static class StatsReader
{
    /// <summary>Reclaimable page cache, including child groups. Only cgroup v1 needs the "total_" prefix.</summary>
    private const string InactiveFileV1 = "total_inactive_file";

    private const string InactiveFileV2 = "inactive_file";

    /// <param name="hostMemory">the limit that the engine reports for an unlimited container; 0 = unknown</param>
    public static ContainerStats Read(ContainerStatsResponse stats, long hostMemory)
    {
        var memory = stats.MemoryStats ?? new MemoryStats();
        var limit = Number(memory.Limit);
        return new ContainerStats(
            Number(stats.CPUStats?.CPUUsage?.TotalUsage),
            Number(InUse(memory)),
            hostMemory == 0 || limit < hostMemory ? limit : 0,
            Number(stats.PidsStats?.Current))
        {
            Disk = stats.BlkioStats?.IoServiceBytesRecursive is { } devices
                ? new ByteCounts(Sum(devices, "read"), Sum(devices, "write"))
                : null,
            Network = stats.Networks is { Count: > 0 } networks
                ? new ByteCounts(
                    networks.Values.Sum(network => Number(network.RxBytes)),
                    networks.Values.Sum(network => Number(network.TxBytes)))
                : null,
        };
    }

    /// <param name="operation">capitalized in cgroup v1</param>
    private static long Sum(IEnumerable<BlkioStatEntry> devices, string operation) => devices
        .Where(device => string.Equals(device.Op, operation, StringComparison.OrdinalIgnoreCase))
        .Sum(device => Number(device.Value));

    private static ulong InUse(MemoryStats memory)
    {
        var cache = 0ul;
        if (memory.Stats?.TryGetValue(InactiveFileV1, out cache) == false)
            memory.Stats.TryGetValue(InactiveFileV2, out cache);
        return memory.Usage > cache ? memory.Usage.Value - cache : 0;
    }

    private static long Number(ulong? value) => (long)Math.Min(value ?? 0, long.MaxValue);
}
