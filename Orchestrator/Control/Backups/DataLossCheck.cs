namespace Orchestrator.Control.Backups;

/// <summary>Sets the thresholds with which a backup detects that a database was wiped and reinitialized. They come from
/// the last successful backup or restore of the same data. Pure.</summary>
internal static class DataLossCheck
{
    /// <summary>Adds the thresholds to a request that reads the volume while its tasks run.</summary>
    /// <param name="copy">the node's copy of the volume that is backed up</param>
    public static ResticStreamRequest AddTo(
        ResticStreamRequest request, BackupCatalog catalog, BackupRun run, Volume copy, Node? node)
    {
        var isInGroup = run.Group.Length > 0; // a consistency group: several volumes are backed up together
        var agentSupportsGroups = node?.Description.Capabilities.HasFlag(AgentCapabilities.SafeRestores) == true;
        // The lineage ID changes when a volume is reset. AcceptsData: the user has confirmed the current data as valid.
        if (run.AcceptsData || run.LineageId != copy.LineageId || (isInGroup && !agentSupportsGroups))
            return request;
        var last = catalog.Runs[BackupPolicy.KeyOf(run.Namespace, run.Volume)]
            .Where(past => past.Phase == BackupPhase.Succeeded && (past.BytesDone > 0 || past.AcceptsData))
            .MaxBy(past => past.PhaseStartedAt);
        if (last is not { BytesDone: > 0 } || last.LineageId != copy.LineageId)
            return request; // there is no earlier data to compare with
        return WithSizeCheck(WithAgeCheck(request, run, copy, last), last, isInGroup);
    }

    /// <summary>The data counts as wiped if all files were created after <c>HadDataAt</c>. This is skipped where new
    /// files are normal: after a volume move, and in a database replica, which may resync from its peers.</summary>
    private static ResticStreamRequest WithAgeCheck(
        ResticStreamRequest request, BackupRun run, Volume copy, BackupRun last)
    {
        var isSameVolume = copy.Meta.CreatedAt <= (last.IsRestore ? last.PhaseStartedAt : last.Meta.CreatedAt);
        return run.Replica is null && isSameVolume
            ? request with { HadDataAt = last.PhaseStartedAt, MinFileBytes = MinFileBytesAfter(last) }
            : request;
    }

    private static ResticStreamRequest WithSizeCheck(ResticStreamRequest request, BackupRun last, bool isInGroup)
    {
        // In a file backup, the agent runs the age check only if the files total less than MinDumpBytes. A group needs
        // that limit, because a cache that is rebuilt at every start would otherwise fail the whole group's backup.
        if (isInGroup)
            return request with { MinDumpBytes = Math.Max(1, last.BytesDone / 2) };
        // A dump of under half the last size is rejected, even after a change of the command, which may fail silently.
        var areBothDumps = request.Operation == ResticOperation.BackUpStream && !last.Settings.Command.IsEmpty;
        return areBothDumps ? request with { MinDumpBytes = last.BytesDone / 2 } : request;
    }

    /// <summary>Detects the wipe of a single-file database, such as SQLite: the size drops below a tenth. Returns 0
    /// (no check) after a dump (a run with a command), and for small volumes, whose size varies too much.</summary>
    private static long MinFileBytesAfter(BackupRun last) =>
        last.Settings.Command.IsEmpty && last.BytesDone >= 64 * 1024 ? last.BytesDone / 10 : 0;
}
