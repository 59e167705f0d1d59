namespace Orchestrator.Control.Backups;

/// <summary>Chooses the lineage ID for a dump of a replicated database. A lineage ID identifies data, so that the
/// snapshots of a wiped database do not supersede the good ones. Pure.</summary>
/// <remarks>Each replica's volume has its own lineage ID, but any replica may be dumped, so the database needs a common
/// one. It keeps that ID while one of its earlier volumes still runs. Otherwise it takes the run's ID.</remarks>
internal static class DatabaseLineage
{
    public static BackupRun AssignTo(StateSnapshot state, BackupRun run, SnapshotHistory history)
    {
        if (run.Replica!.LineageId.Length > 0)
            return run; // an earlier attempt has chosen it
        Volume[] running = [.. new ReplicaRun(state, run).RunningCopies];
        var lastRun = new BackupCatalog(state).Runs[run.TargetKey]
            .Where(past => past is { Phase: BackupPhase.Succeeded, LineageId.Length: > 0 })
            .MaxBy(past => past.PhaseStartedAt);
        var inherited = lastRun?.Replica is not null
            ? InheritedFrom(lastRun, running)
            : InheritedFrom(history.SnapshotsOf(run.Volume).LastOrDefault(history.Owners.IsOwn), running);
        return run with { Replica = run.Replica with { LineageId = inherited ?? run.Id } };
    }

    /// <returns>null if none of the running volumes existed at the last run</returns>
    private static string? InheritedFrom(BackupRun lastRun, Volume[] running)
    {
        if (!running.Any(volume => lastRun.Replica!.VolumeLineageIds.Contains(volume.LineageId)))
            return null;
        // A restore gives the database the lineage ID of the restored data, which is stored in the run itself.
        return lastRun.IsRestore ? lastRun.LineageId : lastRun.Replica!.LineageId;
    }

    /// <summary>The fallback if no run has recorded the volumes: one of them must predate the snapshot.</summary>
    private static string? InheritedFrom(ResticSnapshot? newest, Volume[] running) =>
        newest is not null && running.Any(volume => volume.Meta.CreatedAt <= newest.Time)
            ? SnapshotNames.LineageIdOf(newest)
            : null;
}
