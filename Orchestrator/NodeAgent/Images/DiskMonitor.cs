namespace Orchestrator.NodeAgent.Images;

/// <summary>
/// Why a node is short of disk space; empty if it is not. The texts contain no measurements, because each change is
/// written to the Raft log.
/// </summary>
/// <param name="Pressure">why unneeded images should be removed</param>
/// <param name="Full">why the node accepts no new tasks</param>
/// <param name="VolumePressure">why a disk that tasks write to will soon be full</param>
internal sealed record DiskCondition(string Pressure = "", string Full = "", string VolumePressure = "");

internal sealed class DiskMonitor(AgentOptions options, Func<IEnumerable<string>> directories)
{
    /// <summary>A condition ends only this far above its threshold, so that it does not flap.</summary>
    private const double RecoveryFactor = 1.1;

    private const long MinFreeInodes = 10_000;
    private const long PressureInodeFactor = 5;

    private volatile DiskCondition _current = new();

    public DiskCondition Current => _current;

    public Func<string, DiskSpace?> Read { get; init; } = DiskSpace.Of;

    public Func<IEnumerable<MountedDisk>> Volumes { get; init; } = () => [];

    public DiskCondition Measure()
    {
        var before = _current;
        var ownDisks = directories().Select(directory => new MountedDisk(directory, directory)).ToList();
        var full = directories().Prepend(options.DataDirectory).Distinct().FirstOrDefault(IsReadOnly) is { } failed
            ? $"{failed} is read-only, as after a disk error"
            : FindShortage(ownDisks, options.MinFreeDisk, 1, before.Full.Length > 0);
        var pressure = FindShortage(ownDisks, options.ImageGcFreeDisk, PressureInodeFactor, before.Pressure.Length > 0);
        var volumePressure = pressure.Length > 0
            ? "" // most volumes are on the daemon's own disks, whose shortage is already reported
            : FindShortage(Volumes(), options.ImageGcFreeDisk, PressureInodeFactor, before.VolumePressure.Length > 0);
        // A full disk also triggers image removal, unless that is disabled.
        var isGcEnabled = options.ImageGcFreeDisk is { Percent: > 0, Bytes: > 0 };
        return _current = new(pressure.Length == 0 && isGcEnabled ? full : pressure, full, volumePressure);
    }

    /// <summary>Whether this many more bytes fit without making the disk count as full.</summary>
    public bool HasSpace(string directory, long bytes) =>
        Read(directory) is not { } disk || disk.FreeBytes - bytes >= options.MinFreeDisk.BytesOf(disk.TotalBytes);

    /// <summary>Tries a write, because a file system that has failed may still be listed as writable.</summary>
    private static bool IsReadOnly(string directory)
    {
        try
        {
            File.OpenHandle(
                Path.Combine(directory, "write-probe"), FileMode.Create, FileAccess.Write, FileShare.ReadWrite,
                FileOptions.DeleteOnClose).Dispose();
            return false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return DiskSpace.IsReadOnlyError(e);
        }
    }

    private string FindShortage(
        IEnumerable<MountedDisk> disks, FreeSpaceThreshold threshold, long inodeFactor, bool wasShort)
    {
        if (threshold is not { Percent: > 0, Bytes: > 0 })
            return "";
        var margin = wasShort ? RecoveryFactor : 1;
        foreach (var (path, name) in disks)
        {
            if (Read(path) is not { } disk)
                continue;
            var bytes = threshold.BytesOf(disk.TotalBytes);
            if (disk.FreeBytes < bytes * margin)
                return $"free space at {name} fell below {Amounts.OfBytes(bytes)}";
            var inodes = Math.Min(MinFreeInodes, disk.TotalInodes / 100) * inodeFactor;
            // A file system without an inode limit may report an unsigned count that is negative as a long.
            if (inodes > 0 && disk.FreeInodes >= 0 && disk.FreeInodes < inodes * margin)
                return $"free inodes at {name} fell below {inodes}";
        }
        return "";
    }
}
