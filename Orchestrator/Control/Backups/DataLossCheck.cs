namespace Orchestrator.Control.Backups;

/// <summary>Sets the limits with which a backup detects that a database was wiped and initialized again. They come from
/// the baseline, which is the last successful backup or restore of the same data. Pure.</summary>
/// <remarks>A dump counts as wiped if it has less than half the baseline's size. A volume counts as wiped if all its
/// files were created after the baseline ended, and in addition one of these holds:
/// 1. It has less than a tenth of the baseline's size. This detects a single-file database, such as SQLite.
/// 2. It has ten or more files, and a directory that was also created since then. A volume that is backed up together
///    with others (a consistency group) must also have less than half the baseline's size.</remarks>
internal static class DataLossCheck
{
    private const long SmallVolumeBytes = 64 * 1024;

    /// <summary>Adds the limits to a request that reads a node's copy of the volume while its tasks run.</summary>
    public static ResticStreamRequest AddTo(
        ResticStreamRequest request, BackupCatalog catalog, BackupRun run, Volume copy, Node? node)
    {
        var isInGroup = run.Group.Length > 0;
        var nodeChecksGroups = node?.Description.Capabilities.HasFlag(AgentCapabilities.SafeRestores) == true;
        if (run.AcceptsData || (isInGroup && !nodeChecksGroups) || BaselineOf(catalog, run, copy) is not { } baseline)
            return request;
        if (MayCheckFileTimes(run, copy, baseline))
            request = request with { HadDataAt = EndOf(baseline), MinFileBytes = TenthOfFileSize(baseline) };
        // For files, MinDumpBytes is the half size of rule 2. Without it, a cache that is rebuilt at every start would
        // count as wiped, and fail its whole group.
        if (isInGroup)
            return request with { MinDumpBytes = Math.Max(1, baseline.BytesDone / 2) };
        // The limit for dumps also applies after a change of the command, because the new one may fail silently.
        var areBothDumps = request.Operation == ResticOperation.BackUpStream && baseline.IsDump();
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

    /// <summary>New files are normal after a volume move, and in a replica, which may resync from its peers.</summary>
    private static bool MayCheckFileTimes(BackupRun run, Volume copy, BackupRun baseline)
    {
        // The baseline's copy existed when its backup began, or when its restore ended. A later copy was moved.
        var existedAt = baseline.IsRestore ? EndOf(baseline) : baseline.Meta.CreatedAt;
        return run.Replica is null && copy.Meta.CreatedAt <= existedAt;
    }

    /// <returns>0 (no limit) after a dump, and for a small volume, whose size varies too much</returns>
    private static long TenthOfFileSize(BackupRun baseline) =>
        baseline.IsDump() || baseline.BytesDone < SmallVolumeBytes ? 0 : baseline.BytesDone / 10;

    private static DateTimeOffset EndOf(BackupRun succeeded) => succeeded.PhaseStartedAt;
}
