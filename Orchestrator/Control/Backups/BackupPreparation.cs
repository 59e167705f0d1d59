using Orchestrator.Control.Volumes;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Backups;

/// <summary>Prepares a backup once restic has listed the repository's snapshots: warns if the repository or the volume
/// is not that of the earlier backups, and chooses each volume's parent snapshot. Pure; single use.</summary>
/// <remarks>A lineage ID identifies a volume's data, and changes when the volume is replaced, as by an empty one. A
/// backup records the accepted lineage ID, which is that of the last good snapshot. While the volume has another one,
/// the good snapshots are kept, until a user accepts the new data with <c>--accept</c>.</remarks>
/// <param name="first">the first run of the group, which has one run for each volume of the same tasks</param>
internal sealed class BackupPreparation(
    StateSnapshot state, BackupRun first, RunChangeSet changes, SnapshotHistory history)
{
    private readonly BackupCatalog _catalog = new(state);
    private readonly List<string> _warnings = [];

    /// <summary>The database has one volume per replica, and one chosen replica runs the dump command.</summary>
    private bool IsReplicatedDatabase => first.Replica is not null;

    public static string ReplacedWarning(BackupRun run) => RunGroups.ErrorOf(run,
        $"{StoredMessages.VolumeReplaced}, so its earlier snapshots are kept. Restore one with --snapshot, "
        + "or accept the current data with swarmnet volume backup --accept "
        + BackupCatalog.Arguments(run.Namespace, run.Volume));

    /// <returns>the runs of the group, each with the warnings of all of them</returns>
    public BackupRun[] PrepareGroup()
    {
        var runs = IsReplicatedDatabase ? [DatabaseLineage.AssignTo(state, first, history)] : changes.Runs;
        var prepared = Array.ConvertAll(runs, run => ChooseParent(CheckVolume(CheckRepository(run))));
        return Array.ConvertAll(prepared, run => run.WithWarning(string.Join("; ", _warnings.Distinct())));
    }

    private BackupRun CheckRepository(BackupRun run)
    {
        var listing = history.ListingOf(run.Volume)!.Result;
        var isLost = IsRepositoryLost(run, listing);
        if (isLost)
            _warnings.Add($"the earlier backups are not in {run.Settings.Repository.Location} on this node, so a new "
                + "repository was created. Mount the earlier one, or accept the new one with swarmnet volume backup "
                + $"--accept {BackupCatalog.Arguments(run.Namespace, run.Volume)}");
        if (listing.IsNewRepository && first.AcceptsData)
            run = run with { Note = $"a new repository was created at {run.Settings.Repository.Location}" };
        return run with { IsRepositoryLost = isLost, IsOnNetworkStorage = listing.IsOnNetworkStorage };
    }

    /// <summary>Whether the earlier backups were left in the folder of the volume's former node, or of a former leader.
    /// Later backups to the new folder inherit this, until one has <c>--accept</c>.</summary>
    private bool IsRepositoryLost(BackupRun run, ResticResult listing)
    {
        var last = _catalog.BackupsOf(run.Namespace, run.Volume)
            .Where(earlier => earlier.Phase == BackupPhase.Succeeded && RunQueue.SharesRepository(run, earlier))
            .MaxBy(earlier => earlier.Meta.CreatedAt);
        if (last is null || changes.Runs.Any(member => member.AcceptsData))
            return false;
        var isStillSubstitute = last.IsRepositoryLost && listing.Snapshots // restic may report an abbreviated ID
            .Any(snapshot => snapshot.Id.StartsWith(last.Snapshot, StringComparison.Ordinal));
        return listing.IsNewRepository || isStillSubstitute;
    }

    /// <summary>Records the accepted lineage ID. Warns if the volume has another one.</summary>
    private BackupRun CheckVolume(BackupRun run)
    {
        if (VolumeOf(run) is not { } volume)
            return run with { LineageId = "" };
        var acceptedLineageId = run.AcceptsData
            ? volume.LineageId
            : history.AcceptanceOf(run.Volume).AcceptedLineageId(volume, run.Settings.Repository);
        if (volume.LineageId == acceptedLineageId)
            volume = MarkReplacedIfOutdated(run, volume);
        if (volume.LineageId != acceptedLineageId)
            _warnings.Add(ReplacedWarning(run));
        return run with { LineageId = acceptedLineageId };
    }

    /// <returns>null unless exactly one node has the volume</returns>
    private Volume? VolumeOf(BackupRun run)
    {
        if (IsReplicatedDatabase)
            return new ReplicaRun(state, run).Copy;
        return changes.ActiveCopies(run) is [var only] ? only : null;
    }

    /// <summary>The repository may have a snapshot with this cluster's ID that none of its backups took: the hosts were
    /// reverted to an older disk image, or a clone of them is running. That snapshot may have newer data. The volume
    /// then gets a new lineage ID, so that this backup does not supersede the snapshot.</summary>
    private Volume MarkReplacedIfOutdated(BackupRun run, Volume volume)
    {
        if (IsReplicatedDatabase || run.AcceptsData)
            return volume;
        if (history.UnrecordedSnapshotOf(run.Volume) is not { } unrecorded)
            return volume;
        _warnings.Add($"snapshot {unrecorded.Id[..8]} is newer than this cluster's last backup, as after a return "
            + "to a disk image, or beside a clone");
        return changes.Volumes.Put(volume.WithLineageId(run.Id));
    }

    /// <summary>restic skips the files that are unchanged since the parent. That is the newest snapshot of the same
    /// kind, taken by this cluster or by an ancestor: a cluster from whose backup this one was restored.</summary>
    private BackupRun ChooseParent(BackupRun run)
    {
        var snapshots = history.SnapshotsOf(run.Volume).Where(history.Owners.IsInAncestry).ToList();
        if (snapshots is [.., var newest] && history.Owners.HasDiverged(newest))
            _warnings.Add("the cluster that this one was restored from still backs up to this repository: if this "
                + "is a rehearsal, remove the policy; otherwise, stop the other cluster");
        var parent = snapshots.FindLast(snapshot => SnapshotNames.KindOf(snapshot) == SnapshotNames.KindOf(first));
        return run with { Parent = parent?.Id ?? "" };
    }
}
