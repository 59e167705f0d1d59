using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Rejects a restore's default snapshot if newer data may exist, because only the user can choose. Each check
/// returns an error message that offers both choices, or null. Pure.</summary>
/// <remarks>Several clusters may write to one restic repository. If cluster B was restored from a backup of cluster A,
/// then A is B's ancestor. The default is this cluster's newest valid snapshot, or else an ancestor's, or else an
/// unrelated cluster's. <c>run.Source</c> is the backed-up volume, and <c>run.Volume</c> gets the data.</remarks>
internal sealed class RestoreAmbiguity(
    StateSnapshot state, BackupRun run, SnapshotHistory history, ResticSnapshot chosen)
{
    private BackupOwners Owners => history.Owners;

    private IEnumerable<ResticSnapshot> ValidSnapshots => history.ValidSnapshotsOf(run.Source);

    private string ChosenOption => $"--snapshot {chosen.Id[..8]} for the data of {TimeOf(chosen)}";

    public static string TimeOf(ResticSnapshot snapshot) =>
        FormattableString.Invariant($"{snapshot.Time.UtcDateTime:u}");

    public void RequireUnambiguous()
    {
        var error = DataLossError() ?? UnrecordedSnapshotError() ?? RunningAncestorError() ?? RehearsalError()
            ?? NewerCopyError();
        if (error is not null)
            throw StorageException.Conflict(error);
    }

    /// <summary>A later snapshot was skipped because the volume was replaced or emptied, maybe on purpose.</summary>
    private string? DataLossError()
    {
        var later = history.SnapshotsOf(run.Source).SkipWhile(s => s.Id != chosen.Id).Skip(1);
        var suspect = later.LastOrDefault(s => !IsOfLessPreferredCluster(s) && history.IsAfterDataLoss(run.Source, s));
        return suspect is null ? null : $"snapshot {suspect.Id[..8]} of {TimeOf(suspect)} "
            + $"{history.DefectOf(run.Source, suspect)}. Add --snapshot {suspect.Id[..8]} to restore it, "
            + $"or {ChosenOption}";
    }

    /// <summary>The chosen snapshot has this cluster's ID, but no recorded backup took it. Either the hosts were
    /// reverted to an older disk image, or a clone of the hosts writes to the repository.</summary>
    private string? UnrecordedSnapshotError()
    {
        if (history.UnrecordedSnapshotOf(run.Source)?.Id != chosen.Id
            || history.LastRecordedSnapshotOf(run.Source) is not { } recorded)
            return null;
        return "this cluster did not record the newest snapshot, as after a return to a disk image, or beside a "
            + $"clone. Add {ChosenOption}, or --snapshot {recorded.Id[..8]} for its own last backup of "
            + TimeOf(recorded);
    }

    /// <summary>An ancestor kept running after the restore, and took more snapshots with other data.</summary>
    private string? RunningAncestorError()
    {
        var diverged = ValidSnapshots.Where(s => Owners.HasDiverged(s) && IsOfLessPreferredCluster(s));
        if (Owners.IsOwn(chosen))
            diverged = diverged.Where(s => s.Time > chosen.Time);
        return diverged.LastOrDefault() is { } other
            ? "the original of a restored cluster has continued its backups. Add "
                + $"--snapshot {other.Id[..8]} for the original's data of {TimeOf(other)}, or {ChosenOption}"
            : null;
    }

    /// <summary>This cluster has no valid snapshot. Cluster A was restored as B, which is neither this cluster nor its
    /// ancestor (an unrelated restore), and B took a newer snapshot than A. If that restore was a real recovery, B has
    /// the right data. If it was a rehearsal, which only tests the recovery, A has the right data.</summary>
    private string? RehearsalError()
    {
        if (Owners.IsOwn(chosen))
            return null;
        var ofOtherClusters = ValidSnapshots.Where(s => SnapshotNames.OwnerOf(s) != SnapshotNames.OwnerOf(chosen));
        var other = Owners.IsOfUnrelatedRestore(chosen)
            ? ofOtherClusters.LastOrDefault() // B's snapshot was chosen, so offer A's
            : ofOtherClusters.LastOrDefault(s => Owners.IsOfUnrelatedRestore(s) && s.Time > chosen.Time); // offer B's
        return other is null ? null : "the newer snapshot is from a restored cluster, which may have been a "
            + $"rehearsal. Add --snapshot {other.Id[..8]} for the data of {TimeOf(other)}, or {ChosenOption}";
    }

    private bool IsOfLessPreferredCluster(ResticSnapshot snapshot) => Owners.RankOf(snapshot) < Owners.RankOf(chosen);

    /// <summary>The volume's node is down or the volume has failed over, but another node has a replaced (stale) copy
    /// of the same data that was still in use after the snapshot. A lineage ID identifies the data.</summary>
    private string? NewerCopyError()
    {
        if (!run.RestoresOwnSnapshot
            || BackupCatalog.ActiveCopies(state, run.Namespace, run.Volume) is not [var active])
            return null;
        var lineageId = SnapshotNames.LineageIdOf(chosen);
        // A failover leaves a warning in the record of the new copy, which starts without the data.
        var hasFailedOver = active.Warning.Length > 0 && active.LineageId != lineageId;
        if (!hasFailedOver && state.Node(active.NodeId) is { IsDown: false })
            return null;
        var newer = state.CopiesOf(active.Name)
            .Where(copy => copy is { IsStale: true, IsIncomplete: false, IsCreated: true, RemovalId.Length: 0 })
            .Where(copy => copy.LineageId == lineageId && state.Node(copy.NodeId) is { IsDown: false })
            .Where(copy => copy.Generation > chosen.Time.ToUnixTimeMilliseconds()) // Generation: when it became stale
            .MaxBy(copy => copy.Generation);
        return newer is null ? null : $"node {newer.Hostname} has a copy of the volume that is newer than its "
            + $"backup. To use it, scale the service to 0, and run swarmnet volume reset --node {newer.NodeId} "
            + $"--copy {newer.EngineName} {EngineNames.Arguments(newer.Name)}; or add {ChosenOption}";
    }
}
