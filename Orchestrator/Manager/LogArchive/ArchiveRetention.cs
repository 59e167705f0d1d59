namespace Orchestrator.Manager.LogArchive;

/// <summary>Decides the size of segments, and which of them a limit displaces. Pure.</summary>
internal static class ArchiveRetention
{
    /// <summary>As for the files of one node's audit log.</summary>
    private const long AuditChangesBytes = 192L << 20, AuditFailuresBytes = 64L << 20;

    /// <summary>Room for the current lines of a young archive on a disk that others have filled.</summary>
    private const long MinBytes = 8L << 20;

    /// <summary>A group's guaranteed share is at most this part of the archive.</summary>
    private const int MinShares = 16;

    /// <summary>With less free space, the archive stops growing. It is twice the default at which a node takes no new
    /// tasks, so that the archive does not cause that.</summary>
    private static readonly FreeSpaceThreshold LowDisk = new(Percent: 10, Bytes: 2L << 30);

    /// <summary>With less free space, the archive accepts nothing, and leaves the rest to the Raft log.</summary>
    private static readonly FreeSpaceThreshold FullDisk = new(Percent: 2, Bytes: 256L << 20);

    public static bool IsLow(DiskSpace disk) => disk.FreeBytes < LowDisk.BytesOf(disk.TotalBytes);

    public static bool IsFull(DiskSpace disk) => disk.FreeBytes < FullDisk.BytesOf(disk.TotalBytes);

    /// <summary>The size that the archive keeps while the disk is low. It does not shrink further, because the lines
    /// may be needed to find out what has filled the disk.</summary>
    /// <param name="previous">the last result; null if the disk was not low</param>
    public static long? FrozenSize(ArchiveIndex index, DiskSpace? disk, long? previous) =>
        disk is { } space && IsLow(space) ? previous ?? Math.Max(index.LimitedBytes, MinBytes) : null;

    /// <summary>Small enough that displacing a segment frees only a small part of the archive.</summary>
    public static long SegmentBytes(long limit) => Math.Clamp(limit / 128, 32 << 10, 4 << 20);

    /// <summary>The period of a segment. Its oldest line outlives the retention by about this time.</summary>
    public static TimeSpan SegmentPeriod(ArchiveGroup group, ArchiveLimits limits) => group.IsAudit
        ? TimeSpan.FromDays(7)
        : TimeSpan.FromSeconds(Math.Clamp(limits.Retention.TotalSeconds / 14, 10, TimeSpan.SecondsPerDay));

    /// <summary>The oldest segment of the noisiest group.</summary>
    /// <returns>null if all limits are met</returns>
    public static ArchiveSegment? NextDisplaced(ArchiveIndex index, long limit) =>
        (index.LimitedBytes > limit ? OldestOfNoisiest(index, group => !group.IsAudit, limit) : null)
        ?? OldestOfNoisiest(index, group => group.Kind == ArchiveKind.AuditChanges, AuditChangesBytes)
        ?? OldestOfNoisiest(index, group => group.Kind == ArchiveKind.AuditFailures, AuditFailuresBytes);

    /// <summary>A group within its guaranteed share loses nothing. The others are ranked by their size times their
    /// rate: a flood then displaces its own lines, not the longer history of a steady service, and groups of similar
    /// rates keep similar shares.</summary>
    private static ArchiveSegment? OldestOfNoisiest(ArchiveIndex index, Func<ArchiveGroup, bool> selects, long limit)
    {
        var sizes = index.Groups.Keys.Where(selects).ToDictionary(group => group, group => BytesOf(index, group));
        if (sizes.Values.Sum() <= limit)
            return null;
        var share = limit / Math.Max(sizes.Count, MinShares);
        var noisiest = sizes.Where(size => size.Value > share)
            .MaxBy(size => (double)size.Value * size.Value / SecondsOf(index.SegmentsOf(size.Key)));
        return index.SegmentsOf(noisiest.Key).MinBy(segment => segment.Newest);
    }

    private static double SecondsOf(IEnumerable<ArchiveSegment> segments) =>
        Math.Max((segments.Max(one => one.Newest) - segments.Min(one => one.From)).TotalSeconds, 1);

    private static long BytesOf(ArchiveIndex index, ArchiveGroup group) =>
        index.SegmentsOf(group).Sum(segment => segment.DiskBytes);
}
