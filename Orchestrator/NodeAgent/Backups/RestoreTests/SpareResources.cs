using Orchestrator.NodeAgent.Runtime.Usage;

namespace Orchestrator.NodeAgent.Backups.RestoreTests;

/// <summary>Measures what a restore test may use without bringing the node near a threshold at which it evicts tasks,
/// removes images or refuses new tasks. Not thread-safe.</summary>
/// <param name="directories">where the engine stores containers and volumes</param>
internal sealed class SpareResources(AgentOptions options, Func<IEnumerable<string>> directories)
{
    /// <summary>Above each threshold by more than a load uses between two measurements.</summary>
    private const long MemoryMarginBytes = 128L << 20;
    private const long DiskMarginBytes = 256L << 20;

    /// <summary>A larger limit mostly fills with file cache, which would displace that of the tasks.</summary>
    private const long AmpleMemoryBytes = 1L << 30;

    private readonly HostCounters _host = new(new KernelFiles(options.KernelRoot));

    public Func<string, DiskSpace?> ReadDisk { get; init; } = DiskSpace.Of;

    /// <summary>Negative if the margin is in use; 0 if the host's memory is unknown.</summary>
    public long MemoryBytes => _host.Read() is { } host
        ? host.AvailableBytes - options.MinFreeMemory.BytesOf(host.TotalBytes) - MemoryMarginBytes
        : 0;

    /// <summary>Of the fullest disk. Negative if the margin is in use; 0 if no disk is known.</summary>
    public long DiskBytes => directories().SelectMany(path => new[] { path, Path.Join(path, "volumes") })
        .Select(ReadDisk).OfType<DiskSpace>()
        .Select(disk => disk.FreeBytes - DiskMarginBytes - Math.Max(
            options.MinFreeDisk.BytesOf(disk.TotalBytes), options.ImageGcFreeDisk.BytesOf(disk.TotalBytes)))
        .DefaultIfEmpty().Min();

    /// <param name="spare">at least <paramref name="minimum"/></param>
    /// <param name="serviceLimit">0 for none</param>
    /// <returns>the test's memory limit; the service's own if that fits, so that the test is like a restore</returns>
    public static long MemoryLimit(long spare, long minimum, long serviceLimit) =>
        serviceLimit > 0 && serviceLimit <= spare
            ? serviceLimit
            : Math.Max(minimum, Math.Min(spare, Math.Max(spare / 2, AmpleMemoryBytes)));
}
