namespace Orchestrator.Control.Backups;

/// <summary>Sets the thresholds with which a backup detects that a database was wiped and reinitialized. They come from
/// the last successful backup or restore of the same data, the baseline. The node applies them:
/// 1. <c>HadDataAt</c>: the volume looks wiped if all of its files are newer than this time.
/// 2. <c>MinFileBytes</c>: such a volume is reported if it has a new directory, or is smaller than this.
/// 3. <c>MinDumpBytes</c>: a dump, or a volume of a consistency group, is suspect only below this size. Pure.</summary>
internal static class DataLossCheck
{
    private const long SmallVolumeBytes = 64 * 1024;

    /// <summary>Adds the thresholds to a request that reads a node's copy of the volume while its tasks run.</summary>
    public static ResticStreamRequest AddTo(
        ResticStreamRequest request, BackupCatalog catalog, BackupRun run, Volume copy, Node? node)
    {
        var isInGroup = run.Group.Length > 0; // a consistency group: several volumes are backed up together
        var supportsGroups = node?.Description.Capabilities.HasFlag(AgentCapabilities.SafeRestores) == true;
        if (run.AcceptsData || (isInGroup && !supportsGroups) || BaselineOf(catalog, run, copy) is not { } baseline)
            return request;
        if (MayCheckFileTimes(run, copy, baseline))
            request = request with { HadDataAt = baseline.PhaseStartedAt, MinFileBytes = MinFileBytesAfter(baseline) };
        return WithHalfSizeLimit(request, baseline, isInGroup);
    }

    /// <returns>null if no run has seen this data. A reset gives the volume a new lineage ID</returns>
    private static BackupRun? BaselineOf(BackupCatalog catalog, BackupRun run, Volume copy)
    {
        var last = catalog.Runs[BackupPolicy.KeyOf(run.Namespace, run.Volume)]
            .Where(past => past.Phase == BackupPhase.Succeeded && (past.BytesDone > 0 || past.AcceptsData))
            .MaxBy(past => past.PhaseStartedAt);
        var hasSameLineage = run.LineageId == copy.LineageId && last?.LineageId == copy.LineageId;
        return hasSameLineage && last!.BytesDone > 0 ? last : null;
    }

    /// <summary>New files are normal after a volume move, and in a replica, which may resync from its peers.</summary>
    private static bool MayCheckFileTimes(BackupRun run, Volume copy, BackupRun baseline)
    {
        // The baseline's copy existed when its backup began, or when its restore ended. A later copy was moved.
        var existedAt = baseline.IsRestore ? baseline.PhaseStartedAt : baseline.Meta.CreatedAt;
        return run.Replica is null && copy.Meta.CreatedAt <= existedAt;
    }

    private static ResticStreamRequest WithHalfSizeLimit(ResticStreamRequest request, BackupRun last, bool isInGroup)
    {
        // Without this limit, a cache that is rebuilt at every start would count as wiped, and fail its whole group.
        if (isInGroup)
            return request with { MinDumpBytes = Math.Max(1, last.BytesDone / 2) };
        // A dump of under half the last size is rejected, even after a change of the command, which may fail silently.
        var areBothDumps = request.Operation == ResticOperation.BackUpStream && !last.Settings.Command.IsEmpty;
        return areBothDumps ? request with { MinDumpBytes = last.BytesDone / 2 } : request;
    }

    /// <summary>Detects the wipe of a single-file database, such as SQLite: the size drops below a tenth. Returns 0
    /// (no check) after a dump (a run with a command), and for small volumes, whose size varies too much.</summary>
    private static long MinFileBytesAfter(BackupRun last) =>
        last.Settings.Command.IsEmpty && last.BytesDone >= SmallVolumeBytes ? last.BytesDone / 10 : 0;
}
