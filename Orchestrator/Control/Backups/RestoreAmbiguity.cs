using Orchestrator.Control.Store;

namespace Orchestrator.Control.Backups;

/// <summary>Rejects a restore's default snapshot if newer data may exist, because only the user can choose.</summary>
/// <remarks>Several clusters may write to one restic repository. This cluster's snapshots are preferred, then those of
/// the clusters that it was restored from (its ancestors), and then those of unrelated clusters.</remarks>
internal sealed class RestoreAmbiguity(StateSnapshot state, BackupRun run, SnapshotHistory history)
{
    private BackupOwners Owners => history.Owners;

    public void RequireUnambiguous(ResticSnapshot chosen)
    {
        var chosenOption = $"--snapshot {chosen.Id[..8]} for the data of {TimeOf(chosen)}";
        if (LaterSnapshotAfterDataLoss(chosen) is { } suspect)
            throw StorageException.Conflict($"snapshot {suspect.Id[..8]} of {TimeOf(suspect)} "
                + $"{WhyInvalid(suspect)}. Add --snapshot {suspect.Id[..8]} to restore it, "
                + $"or {chosenOption}");
        if (history.UnrecordedOf(run.Source)?.Id == chosen.Id && history.LastRecordedOf(run.Source) is { } recorded)
            throw StorageException.Conflict("this cluster did not record the newest snapshot, as after a return to a "
                + $"disk image, or beside a clone. Add {chosenOption}, or --snapshot {recorded.Id[..8]} for its own "
                + $"last backup of {TimeOf(recorded)}");
        if (SnapshotOfDivergedAncestor(chosen) is { } diverged)
            throw StorageException.Conflict("the original of a restored cluster has continued its backups. Add "
                + $"--snapshot {diverged.Id[..8]} for the original's data of {TimeOf(diverged)}, or {chosenOption}");
        if (AlternativeDueToRestoreDrill(chosen) is { } other && !Owners.IsOwn(chosen))
            throw StorageException.Conflict("the newer snapshot is from a restored cluster, which may have been a "
                + $"rehearsal. Add --snapshot {other.Id[..8]} for the data of {TimeOf(other)}, or {chosenOption}");
        if (NewerCopyThan(chosen) is { } copy)
            throw StorageException.Conflict($"node {copy.Hostname} has a copy of the volume that is newer than its "
                + $"backup. To use it, scale the service to 0, and run swarmnet volume reset --node {copy.NodeId} "
                + $"--copy {copy.EngineName} {EngineNames.Arguments(copy.Name)}; or add {chosenOption}");
    }

    /// <summary>A later snapshot that is invalid because a volume was replaced or emptied, maybe on purpose.</summary>
    private ResticSnapshot? LaterSnapshotAfterDataLoss(ResticSnapshot chosen) => history.SnapshotsOf(run.Source)
        .SkipWhile(s => s.Id != chosen.Id).Skip(1)
        .LastOrDefault(s => !IsOfLessPreferredCluster(s, chosen) && history.IsAfterDataLoss(run.Source, s));

    /// <summary>A valid snapshot that an ancestor took after a cluster was restored from it, so both kept running. If
    /// this cluster took the chosen snapshot, only a newer one counts.</summary>
    private ResticSnapshot? SnapshotOfDivergedAncestor(ResticSnapshot chosen) => history.SnapshotsOf(run.Source)
        .Where(s => Owners.HasDiverged(s) && IsOfLessPreferredCluster(s, chosen))
        .LastOrDefault(s => IsValid(s) && (s.Time > chosen.Time || !Owners.IsOwn(chosen)));

    private bool IsOfLessPreferredCluster(ResticSnapshot snapshot, ResticSnapshot other) =>
        Owners.RankOf(snapshot) < Owners.RankOf(other);

    /// <summary>Suppose that A was restored elsewhere as B, and that B took the newer snapshot. After a real recovery,
    /// B has the right data. After a restore drill, A has. Returns the candidate that was not chosen.</summary>
    private ResticSnapshot? AlternativeDueToRestoreDrill(ResticSnapshot chosen)
    {
        var ofOtherClusters = history.SnapshotsOf(run.Source)
            .Where(s => IsValid(s) && SnapshotNames.OwnerOf(s) != SnapshotNames.OwnerOf(chosen));
        return Owners.IsOfUnrelatedRestore(chosen)
            ? ofOtherClusters.LastOrDefault() // B's snapshot was chosen, so offer A's
            : ofOtherClusters.LastOrDefault(s => Owners.IsOfUnrelatedRestore(s) && s.Time > chosen.Time); // offer B's
    }

    private bool IsValid(ResticSnapshot snapshot) => WhyInvalid(snapshot) is null;

    private string? WhyInvalid(ResticSnapshot snapshot) => history.DefectOf(run.Source, snapshot);

    /// <summary>Finds a stale copy that was still in use after the snapshot, if the active copy is on a down node or
    /// has other data after a failover. A stale copy's <c>Generation</c> is about when it was replaced.</summary>
    private Volume? NewerCopyThan(ResticSnapshot snapshot)
    {
        if (run.Source != run.Volume
            || BackupCatalog.ActiveCopies(state, run.Namespace, run.Volume) is not [var active])
            return null;
        var lineageId = SnapshotNames.LineageIdOf(snapshot); // identifies the data; a wipe changes it
        var hasFailedOver = active.Warning.Length > 0 && active.LineageId != lineageId; // a failover sets Warning
        if (!hasFailedOver && state.Node(active.NodeId) is { IsDown: false })
            return null;
        return state.Volumes.StartingWith($"{active.Name}/").Select(pair => pair.Value)
            .Where(copy => copy is { IsStale: true, IsIncomplete: false, IsCreated: true, RemovalId.Length: 0 })
            .Where(copy => copy.LineageId == lineageId && state.Node(copy.NodeId) is { IsDown: false })
            .Where(copy => copy.Generation > snapshot.Time.ToUnixTimeMilliseconds())
            .MaxBy(copy => copy.Generation);
    }

    public static string TimeOf(ResticSnapshot snapshot) =>
        FormattableString.Invariant($"{snapshot.Time.UtcDateTime:u}");
}
