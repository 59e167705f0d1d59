namespace Orchestrator.Control.Backups;

/// <summary>Sets the thresholds with which a backup detects that a database was wiped and reinitialized. They come from
/// the last successful backup or restore of the same data. Pure.</summary>
internal static class DataLossCheck
{
    /// <summary>Adds the thresholds to a request that reads a node's copy of the volume while its tasks run.</summary>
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
        return WithHalfSizeLimit(WithRecreationCheck(request, run, copy, last), last, isInGroup);
    }

    /// <summary>The agent reports a wipe if all files were created after <c>HadDataAt</c>, and either a directory is
    /// new too or the files total less than <c>MinFileBytes</c>. The check is skipped where new files are normal: after
    /// a volume move, and in a database replica, which may resync from its peers.</summary>
    private static ResticStreamRequest WithRecreationCheck(
        ResticStreamRequest request, BackupRun run, Volume copy, BackupRun last)
    {
        // The copy that the last run used existed when a backup began, or when a restore (which creates it) ended.
        var existedAt = last.IsRestore ? last.PhaseStartedAt : last.Meta.CreatedAt;
        return run.Replica is null && copy.Meta.CreatedAt <= existedAt
            ? request with { HadDataAt = last.PhaseStartedAt, MinFileBytes = MinFileBytesAfter(last) }
            : request;
    }

    /// <summary>Sets <c>MinDumpBytes</c>, the size below which a dump or a set of new files is suspect.</summary>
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
        last.Settings.Command.IsEmpty && last.BytesDone >= 64 * 1024 ? last.BytesDone / 10 : 0;
}
