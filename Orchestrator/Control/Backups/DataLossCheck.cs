namespace Orchestrator.Control.Backups;

/// <summary>
/// Detects a database that was deleted and initialized again, whose volume still has files, by comparison with the
/// last backup or restore. The volume then gets a new lineage, the ID of its data. Pure.
/// </summary>
internal static class DataLossCheck
{
    /// <summary>Adds the detection thresholds to a request that reads the volume while its tasks run.</summary>
    public static ResticStreamRequest AddTo(
        ResticStreamRequest request, BackupCatalog catalog, BackupRun run, Volume copy, Node? node)
    {
        var isInGroup = run.Group.Length > 0;
        if (run.AcceptsData || run.Lineage != copy.Lineage
            || (isInGroup && node?.Description.Abilities.HasFlag(AgentAbilities.SafeRestores) != true))
            return request;
        var last = catalog.Runs[BackupPolicy.KeyOf(run.Namespace, run.Volume)]
            .Where(past => past.Phase == BackupPhase.Succeeded && (past.BytesDone > 0 || past.AcceptsData))
            .MaxBy(past => past.PhaseStartedAt);
        if (last is not { BytesDone: > 0 } || last.Lineage != copy.Lineage)
            return request;
        // A move recreates all files, and so does a replica (run.Replica) that copies its data from the others.
        if (run.Replica is null && copy.Meta.CreatedAt <= (last.IsRestore ? last.PhaseStartedAt : last.Meta.CreatedAt))
            request = request with { HadDataAt = last.PhaseStartedAt, MinFileBytes = MinFileBytesAfter(last) };
        // A cache that is rebuilt at each start would invalidate all volumes saved with it, so it must have halved too.
        if (isInGroup)
            return request with { MinDumpBytes = Math.Max(1, last.BytesDone / 2) };
        // Also after a change of the command, since the new one may fail without an exit code.
        var isComparable = request.Operation == ResticOperation.BackUpStream && !last.Settings.Command.IsEmpty;
        return isComparable ? request with { MinDumpBytes = last.BytesDone / 2 } : request;
    }

    /// <summary>For a database in one file, such as SQLite. Small state files vary too much in size.</summary>
    private static long MinFileBytesAfter(BackupRun last) =>
        last.Settings.Command.IsEmpty && last.BytesDone >= 64 * 1024 ? last.BytesDone / 10 : 0;
}
