namespace Orchestrator.Control.Backups;

/// <summary>Sets the thresholds by which a backup detects a wiped and reinitialized database. They come from the last
/// backup or restore of the same lineage (the ID of a volume's data). Pure.</summary>
internal static class DataLossCheck
{
    /// <summary>Adds the thresholds to a request that reads the volume while its tasks run.</summary>
    /// <param name="copy">the volume's data on the node that runs the backup</param>
    public static ResticStreamRequest AddTo(
        ResticStreamRequest request, BackupCatalog catalog, BackupRun run, Volume copy, Node? node)
    {
        var isInGroup = run.Group.Length > 0; // several volumes are saved together
        var nodeChecksGroups = node?.Description.Abilities.HasFlag(AgentAbilities.SafeRestores) == true;
        if (run.AcceptsData || run.Lineage != copy.Lineage || (isInGroup && !nodeChecksGroups))
            return request;
        var last = catalog.Runs[BackupPolicy.KeyOf(run.Namespace, run.Volume)]
            .Where(past => past.Phase == BackupPhase.Succeeded && (past.BytesDone > 0 || past.AcceptsData))
            .MaxBy(past => past.PhaseStartedAt);
        if (last is not { BytesDone: > 0 } || last.Lineage != copy.Lineage)
            return request; // there is no earlier data to compare with
        return WithSizeCheck(WithAgeCheck(request, run, copy, last), last, isInGroup);
    }

    /// <summary>The data counts as wiped if all files are newer than the last run. That is normal, and not checked,
    /// after a move to a new copy, and for a database replica, which may fetch its data from the others.</summary>
    private static ResticStreamRequest WithAgeCheck(
        ResticStreamRequest request, BackupRun run, Volume copy, BackupRun last)
    {
        var isSameCopy = copy.Meta.CreatedAt <= (last.IsRestore ? last.PhaseStartedAt : last.Meta.CreatedAt);
        return run.Replica is null && isSameCopy
            ? request with { HadDataAt = last.PhaseStartedAt, MinFileBytes = MinFileBytesAfter(last) }
            : request;
    }

    private static ResticStreamRequest WithSizeCheck(ResticStreamRequest request, BackupRun last, bool isInGroup)
    {
        // In a group, the data must also have halved: a cache that each start rebuilds would fail all its volumes.
        if (isInGroup)
            return request with { MinDumpBytes = Math.Max(1, last.BytesDone / 2) };
        // A dump must not have halved, even if the dump command has changed, since the new one may fail silently.
        var areBothDumps = request.Operation == ResticOperation.BackUpStream && !last.Settings.Command.IsEmpty;
        return areBothDumps ? request with { MinDumpBytes = last.BytesDone / 2 } : request;
    }

    /// <summary>For a database in one file, such as SQLite. Small state files vary too much in size.</summary>
    private static long MinFileBytesAfter(BackupRun last) =>
        last.Settings.Command.IsEmpty && last.BytesDone >= 64 * 1024 ? last.BytesDone / 10 : 0;
}
