namespace Orchestrator.NodeAgent.Runtime.Usage;

/// <param name="AvailableBytes">the memory that programs can allocate without swapping</param>
internal sealed record HostReading(long CpuNanoseconds, long TotalBytes, long AvailableBytes, ByteCounts Network);

/// <summary>Reads the counters of the whole host. Not thread-safe.</summary>
internal sealed class HostCounters(KernelFiles files)
{
    private const string ZfsCache = "/proc/spl/kstat/zfs/arcstats";
    private const string Devices = "/proc/self/net/dev";
    private const int ReadingsPerDiscovery = 30;

    /// <summary>User, nice, system, irq, softirq and steal. Guest time is part of user time.</summary>
    private static readonly int[] BusyColumns = [0, 1, 2, 5, 6, 7];

    private string[] _interfaces = [];
    private ByteCounts _offset = new();
    private bool _hasZfs;
    private long _readings;

    /// <returns>null if /proc cannot be read</returns>
    public HostReading? Read()
    {
        if (_readings++ % ReadingsPerDiscovery == 0)
            Discover();
        var memory = files.Read("/proc/meminfo");
        if (KernelFiles.Field(memory, "MemTotal:") << 10 is not ({ } total and > 0)
            || KernelFiles.Field(memory, "MemAvailable:") << 10 is not { } available
            || BusyTicks() is not { } ticks)
            return null;
        return new HostReading(
            ticks * KernelFiles.NanosecondsPerTick, total, Math.Min(total, available + ReclaimableZfs()), Traffic());
    }

    private long? BusyTicks()
    {
        var stat = files.Read("/proc/stat");
        long? sum = 0;
        foreach (var column in BusyColumns)
            sum += KernelFiles.Field(stat, "cpu ", column);
        return sum;
    }

    /// <summary>ZFS shrinks its cache on demand, but the kernel does not count that as available.</summary>
    private long ReclaimableZfs()
    {
        var stats = _hasZfs ? files.Read(ZfsCache) : [];
        return Math.Max(0, KernelFiles.Field(stats, "size ", 1) - KernelFiles.Field(stats, "c_min ", 1) ?? 0);
    }

    private ByteCounts Traffic()
    {
        var counts = KernelFiles.Traffic(files.Read(Devices), _interfaces);
        return new(counts.In + _offset.In, counts.Out + _offset.Out);
    }

    private void Discover()
    {
        _hasZfs = files.Exists(ZfsCache);
        var found = FindInterfaces();
        if (found.SequenceEqual(_interfaces))
            return;
        // The past traffic of a new interface must not appear as an increase.
        var (before, after) = (Traffic(), KernelFiles.Traffic(files.Read(Devices), found));
        (_interfaces, _offset) = (found, new(before.In - after.In, before.Out - after.Out));
    }

    /// <summary>Selects physical interfaces. Veth pairs, bridges, bonds, tunnels and enslaved virtual functions would
    /// count their traffic twice. A container has none, so the interface of its first route is used instead.</summary>
    private string[] FindInterfaces()
    {
        string[] physical =
        [
            .. Lines(Devices).Where(line => line.Contains(':', StringComparison.Ordinal))
                .Select(line => line.Split(':')[0].Trim())
                .Where(name => files.Exists($"/sys/class/net/{name}/device")
                    && !files.Exists($"/sys/class/net/{name}/master/device")),
        ];
        // The kernel lists the default route first.
        return physical.Length > 0
            ? physical
            : [.. Lines("/proc/self/net/route").Skip(1).Take(1).Select(line => line.Split('\t')[0])];
    }

    private string[] Lines(string path) =>
        files.Read(path).ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);
}
