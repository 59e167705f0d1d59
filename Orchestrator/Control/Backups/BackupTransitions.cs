using System.Diagnostics;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Backups;

/// <summary>The phase transitions of a backup with restic, after it has locked its volume. Pure.</summary>
/// <remarks>A hot backup or a database dump goes through Preparing (lists the snapshots), Saving and Pruning. A cold
/// backup adds Precopying (a first pass while the tasks run) and Stopping before Saving. The runs for all volumes of
/// the same tasks form a consistency group: each member copies its own data, but they stop and prune together.
/// A lineage ID identifies a volume's data, and changes when the volume is wiped. The snapshots of the earlier data are
/// then kept until the user accepts the new data with <c>--accept</c>.</remarks>
internal sealed class BackupTransitions(StateSnapshot state, BackupRun run, RunChangeSet changes)
{
    /// <summary>The database has one volume per replica, and one chosen replica runs the dump command.</summary>
    private bool IsReplicatedDatabase => run.Replica is not null;

    /// <param name="updated">the run, with the snapshot ID and warnings of the restic command that has ended</param>
    public ImmutableArray<Change> AfterSuccess(
        BackupRun updated, ResticResult result, IReadOnlyList<VolumeSnapshots> listings)
    {
        var saved = RunChangeSet.WithSize(updated, result.Bytes);
        return run.Phase switch
        {
            BackupPhase.Preparing => BeginBackup(new(state, run.Namespace, listings)),
            BackupPhase.Precopying => changes.Enter(
                BackupPhase.Stopping, [updated with { Parent = result.Snapshot, PrecopiedAt = result.StartedAt }]),
            BackupPhase.Saving when changes.Runs.Length > 1 => [Change.Update(saved)], // see EndSaving
            BackupPhase.Saving => changes.ReleaseAndEnter(BackupPhase.Pruning, [saved]),
            BackupPhase.Pruning =>
                changes.ReleaseAndEnter(BackupPhase.Succeeded, changes.Runs.Select(WithPrunedSnapshots)),
            _ => throw new UnreachableException(),
        };

        BackupRun WithPrunedSnapshots(BackupRun member)
        {
            var listed = listings.Where(item => item.Volume == member.Volume).SelectMany(item => item.Result.Snapshots);
            var removed = result.Snapshots.IntersectBy(listed.Select(snapshot => snapshot.Id), snapshot => snapshot.Id)
                .Select(snapshot => new ResticSnapshot { Id = snapshot.Id[..8], Time = snapshot.Time });
            return member.WithWarning(result.Warning)
                with { Removed = state.Format < Formats.Version05 ? [] : [.. removed] };
        }
    }

    private ImmutableArray<Change> BeginBackup(SnapshotHistory history)
    {
        var members = changes.Runs;
        if (changes.ActiveCopies(run) is [var active]
            && RunGroups.FindMissingVolume(state, members, history) is { } missing)
            return changes.Fail(
                $"volume {missing} must be saved in the same stop, but is not on node {active.Hostname}: "
                + "restore it, start its service, or remove its backup policy");
        var catalog = new BackupCatalog(state);
        List<string> warnings = [];
        if (IsReplicatedDatabase)
            members = [new ReplicaRun(state, run).WithLineageId(history)];
        var prepared = Array.ConvertAll(members, member => PrepareBackup(member, history, catalog, warnings));
        var isColdBackup = SnapshotNames.KindOf(run) == SnapshotNames.Stop;
        return changes.Enter(isColdBackup ? BackupPhase.Precopying : BackupPhase.Saving,
            prepared.Select(member => member.WithWarning(string.Join("; ", warnings.Distinct()))));
    }

    /// <summary>Sets the parent snapshot and the lineage ID of one volume's backup, and adds its warnings.</summary>
    private BackupRun PrepareBackup(
        BackupRun member, SnapshotHistory history, BackupCatalog catalog, List<string> warnings)
    {
        var (repository, listed) = (member.Settings.Repository, history.ListingOf(member.Volume)!.Result);
        var isRepositoryLost = IsRepositoryLost(member, listed, catalog);
        if (isRepositoryLost)
            warnings.Add($"the repository with the earlier backups was not found at {repository.Location}, so a "
                + "new one was created. Mount its disk, or accept the new one with swarmnet volume backup --accept");
        var lineageId = CheckLineageId(member, history, warnings);
        // A parent must be from this cluster, or from one that it was restored from. Other clusters have rank 0.
        var related = history.SnapshotsOf(member.Volume).Where(item => history.Owners.RankOf(item) > 0).ToList();
        if (related is [.., var newest] && history.Owners.HasDiverged(newest))
            warnings.Add("the cluster that this one was restored from still backs up to this repository: if this "
                + "is a rehearsal, remove the policy; otherwise, stop the other cluster");
        var parent = related.FindLast(snapshot => SnapshotNames.KindOf(snapshot) == SnapshotNames.KindOf(run));
        return member with
        {
            Parent = parent?.Id ?? "", LineageId = lineageId,
            IsRepositoryLost = isRepositoryLost && state.Format >= Formats.Version05,
            IsOnNetworkStorage = listed.IsOnNetworkStorage && state.Format >= Formats.DataSafety,
        };
    }

    private static bool IsRepositoryLost(BackupRun member, ResticResult listed, BackupCatalog catalog)
    {
        var last = catalog.BackupsOf(member.Namespace, member.Volume)
            .Where(earlier => earlier.Phase == BackupPhase.Succeeded
                && earlier.Settings.Repository.Location == member.Settings.Repository.Location)
            .MaxBy(earlier => earlier.Meta.CreatedAt);
        if (last is null || member.AcceptsData)
            return false;
        var isSameRepository = listed.Snapshots // restic may report an abbreviated ID
            .Any(snapshot => snapshot.Id.StartsWith(last.Snapshot, StringComparison.Ordinal));
        return listed.IsNewRepository || (isSameRepository && last.IsRepositoryLost);
    }

    /// <summary>Adds warnings if the volume was replaced, or if the backup will miss some of its data.</summary>
    /// <returns>the lineage ID that the user has last accepted; empty unless there is exactly one copy</returns>
    private string CheckLineageId(BackupRun member, SnapshotHistory history, List<string> warnings)
    {
        Volume?[] copies =
            IsReplicatedDatabase ? [new ReplicaRun(state, member).Copy] : [.. changes.ActiveCopies(member)];
        if (copies is not [{ } copy])
            return "";
        var lineageId = member.AcceptsData
            ? copy.LineageId
            : history.AcceptanceOf(member.Volume).AcceptedLineageId(copy, member.Settings.Repository);
        var canMark = !IsReplicatedDatabase && !member.AcceptsData && state.Format >= Formats.DataSafety;
        if (canMark && lineageId == copy.LineageId && history.UnrecordedOf(member.Volume) is { } unrecorded)
        {
            warnings.Add($"snapshot {unrecorded.Id[..8]} is newer than this cluster's last backup, as after a return "
                + "to a disk image, or beside a clone");
            copy = copy with { StoredDataId = member.Id }; // a new lineage, whose snapshots supersede no others
            changes.Volumes.Put(copy);
        }
        if (lineageId != copy.LineageId)
            warnings.Add(ReplacedWarning(member));
        var isDump = SnapshotNames.KindOf(run) == SnapshotNames.Dump;
        if (!isDump && AnonymousVolumeWarnings.WarningOf(state, copy) is { Length: > 0 } unsaved)
            warnings.Add(unsaved);
        return lineageId;
    }

    /// <summary>Queues the backups again if their tasks use a volume that is not in the group yet.</summary>
    /// <returns>null if the group is complete</returns>
    public ImmutableArray<Change>? RequeueIfVolumeAdded()
    {
        if (run.IsRestore || state.Format < Formats.DataSafety)
            return null;
        var siblings = new VolumeSiblings(state, run.Namespace).BackedUpWith(changes.ActiveCopies(run)[0]);
        return siblings.Except(changes.Runs.Select(member => member.Volume)).Any()
            ? changes.ReleaseAndEnter(BackupPhase.Queued,
                changes.Runs.Select(member => member with { Group = "", StoppedAt = null, Warning = "" }))
            : null;
    }

    /// <summary>In the phase Saving: lets the tasks start once every volume of the group has its snapshot.</summary>
    public ImmutableArray<Change> EndSaving() => changes.Runs.All(member => member.Snapshot.Length > 0)
        ? changes.ReleaseAndEnter(BackupPhase.Pruning, changes.Runs)
        : [];

    public ImmutableArray<Change> RetryWithNewLineageId(Volume wiped, string error)
    {
        changes.Volumes.Put(wiped with { StoredDataId = run.Id }); // the new lineage ID
        // The other runs of a group are in progress, so a run in a group only repeats its step.
        return run.Group.Length > 0
            ? changes.Enter(run.Phase, [run.WithWarning(error).WithWarning(ReplacedWarning(run))])
            : changes.Enter(BackupPhase.Preparing, [(run with { Warning = "" }).WithWarning(error)]);
    }

    private static string ReplacedWarning(BackupRun member) => RunGroups.ErrorOf(member,
        $"{LegacyMessages.VolumeReplaced}, so its earlier snapshots are kept. Restore one with --snapshot, "
        + "or accept the current data with swarmnet volume backup --accept "
        + BackupCatalog.Arguments(member.Namespace, member.Volume));
}
