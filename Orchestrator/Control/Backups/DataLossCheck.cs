namespace Orchestrator.Control.Backups;

/// <summary>Sets the limits with which a backup detects that a database was wiped and initialized again. They come from
/// the baseline, which is the last successful backup or restore of the same data. Pure.</summary>
/// <remarks>The limits are fields of the request. While the backup runs, its data counts as wiped in these cases:
/// - A dump is smaller than <c>MinDumpBytes</c>.
/// - All files were created after <c>HadDataAt</c>, and total less than <c>MinFileBytes</c>, as with a new SQLite file.
/// - All files and a directory were created after <c>HadDataAt</c>, and there are ten or more files. If a backup of
///   files has <c>MinDumpBytes</c>, they must also total less than that.</remarks>
internal static class DataLossCheck
{
    private const long SmallVolumeBytes = 64 * 1024;

    /// <summary>Adds the limits to a request that reads a node's copy of the volume while its tasks run.</summary>
    public static ResticStreamRequest AddTo(
        ResticStreamRequest request, BackupCatalog catalog, BackupRun run, Volume copy)
    {
        var isInGroup = run.Group.Length > 0; // the volume is backed up together with others
        if (run.AcceptsData || BaselineOf(catalog, run, copy) is not { } baseline)
            return request;
        // New files are normal after a volume move, and in a database replica, which may resync from its peers.
        if (run.Replica is null && !WasMovedSince(baseline, copy))
            request = request with { HadDataAt = EndOf(baseline), MinFileBytes = TenthOfFileSize(baseline) };
        // The group limit: a volume in a group counts as wiped only if it has also shrunk by half. Otherwise a cache
        // that is rebuilt at every start would fail its whole group.
        if (isInGroup)
            return request with { MinDumpBytes = Math.Max(1, baseline.BytesDone / 2) };
        // Dumps are compared even if the user has changed the dump command, because the new one may fail silently.
        var areBothDumps = request.Operation == ResticOperation.BackUpStream && baseline.IsDump;
        return areBothDumps ? request with { MinDumpBytes = baseline.BytesDone / 2 } : request;
    }

    /// <returns>null if no run has seen this data. A lineage ID identifies the data, and a reset changes it</returns>
    private static BackupRun? BaselineOf(BackupCatalog catalog, BackupRun run, Volume copy)
    {
        var last = catalog.Runs[run.TargetKey]
            .Where(past => past.Phase == BackupPhase.Succeeded && (past.BytesDone > 0 || past.AcceptsData))
            .MaxBy(EndOf);
        var hasSameLineage = run.LineageId == copy.LineageId && last?.LineageId == copy.LineageId;
        return hasSameLineage && last!.BytesDone > 0 ? last : null;
    }

    /// <summary>A move creates a new copy of the same data. So a copy was moved if it is newer than the one that the
    /// baseline used, which existed when that backup began, or when that restore ended.</summary>
    /// <remarks>A folder keeps its record, and gets a new generation.</remarks>
    private static bool WasMovedSince(BackupRun baseline, Volume copy) =>
        (copy.IsFolder ? DateTimeOffset.FromUnixTimeMilliseconds(copy.Generation) : copy.Meta.CreatedAt)
        > (baseline.IsRestore ? EndOf(baseline) : baseline.Meta.CreatedAt);

    /// <returns>0 (no limit) after a dump, and for a small volume, whose size varies too much</returns>
    private static long TenthOfFileSize(BackupRun baseline) =>
        baseline.IsDump || baseline.BytesDone < SmallVolumeBytes ? 0 : baseline.BytesDone / 10;

    private static DateTimeOffset EndOf(BackupRun succeeded) => succeeded.PhaseStartedAt;
}
