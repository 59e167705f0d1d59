namespace Orchestrator.Control.Backups;

/// <summary>
/// A database that was deleted and initialized again keeps its volume, and has files. It is recognized by
/// comparison with the last backup or restore, and the copy then starts a new lineage. Pure.
/// </summary>
internal static class EmptiedData
{
    /// <summary>Adds the evidence to a request that reads the volume while its tasks run.</summary>
    public static ResticStreamRequest WithCheck(
        ResticStreamRequest request, BackupCatalog catalog, BackupRun run, Volume copy)
    {
        // In a set, a cache that is rebuilt at each start would discredit the snapshots of all other volumes.
        if (run.AcceptsData || run.Group.Length > 0 || run.Lineage != copy.Lineage)
            return request;
        var last = catalog.Runs[BackupPolicy.KeyOf(run.Namespace, run.Volume)]
            .Where(one => one.Phase == BackupPhase.Succeeded && (one.BytesDone > 0 || one.AcceptsData))
            .MaxBy(one => one.PhaseStartedAt);
        if (last is not { BytesDone: > 0 } || last.Lineage != copy.Lineage)
            return request;
        // A move creates all files again, and so does a member that copies the data of the others.
        if (run.Member is null && copy.Meta.CreatedAt <= (last.IsRestore ? last.PhaseStartedAt : last.Meta.CreatedAt))
            request = request with { HadDataAt = last.PhaseStartedAt };
        var isComparable = request.Operation == ResticOperation.BackUpStream && !last.Settings.Command.IsEmpty
            && (last.IsRestore || last.Settings.Command.SequenceEqual(run.Settings.Command));
        return isComparable ? request with { MinDumpBytes = last.BytesDone / 2 } : request;
    }
}
