using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Backups;

/// <summary>Chooses the restic snapshot to restore: the requested one, or else the newest valid one. The other volumes
/// that were backed up while the same tasks were stopped (siblings) are restored too, if the same tasks still write
/// to them. Pure.</summary>
public sealed class RestoreChoice(StateSnapshot state, BackupRun run, SnapshotHistory history)
{
    private readonly VolumeSiblings _siblings = new(state, run.Namespace);

    /// <summary>False if the caller restores the sibling volumes itself.</summary>
    public bool WarnsAboutSiblings { get; init; } = true;

    private bool IsFromSameVolume => run.Source == run.Volume;

    private bool SkipsSiblings => run.SkipsSiblingVolumes || !IsFromSameVolume;

    /// <returns>the run with its chosen snapshot, followed by a new run for each sibling volume</returns>
    /// <exception cref="StorageException">no snapshot fits, or a sibling volume cannot be restored</exception>
    public BackupRun[] Decide()
    {
        var snapshot = run.Snapshot.Length > 0 ? RequestedSnapshot() : DefaultSnapshot();
        if (run.Snapshot.Length == 0)
            new RestoreAmbiguity(state, run, history).RequireUnambiguous(snapshot);
        var isDump = SnapshotNames.KindOf(snapshot) == SnapshotNames.Dump;
        RequireMatchingCommand(snapshot, isDump);
        var siblings = SkipsSiblings ? [] : SiblingsToRestore(snapshot);
        var mainRun = run with
        {
            Snapshot = snapshot.Id,
            // A lineage ID identifies a volume's data, and a wipe changes it. A backup is marked as suspect if the ID
            // differs from that of the last good snapshot, so the restored volume gets an ID that passes this check.
            LineageId = IsFromSameVolume ? history.AcceptanceOf(run.Source).LineageIdAfterRestoreOf(snapshot) : "",
            Group = siblings.Count > 0 ? run.Id : "",
        };
        if (!isDump)
            mainRun = WithoutDumpOptions(mainRun);
        var siblingWarnings = isDump || !WarnsAboutSiblings ? [] : SiblingWarnings(snapshot, siblings);
        foreach (var warning in WarningsOf(snapshot).Concat(siblingWarnings))
            mainRun = mainRun.WithWarning(warning);
        return [mainRun, .. siblings.Select(volume => SiblingRunOf(volume, snapshot))];
    }

    private void RequireMatchingCommand(ResticSnapshot snapshot, bool isDump)
    {
        if (isDump && run.Settings.Command.IsEmpty)
            throw StorageException.Conflict($"snapshot {snapshot.Id[..8]} is a dump: give volume restore the command "
                + "that reads it with --command, or store that command: swarmnet volume backup --restore-command "
                + $"COMMAND {BackupCatalog.Arguments(run.Namespace, run.Source)}");
        // Command is this run's command, and RestoreCommand is its default from the backup policy. With such a default,
        // a snapshot of files is no error: it may predate the policy's use of dumps.
        if (!isDump && run.Settings is { Command.IsEmpty: false, RestoreCommand.IsEmpty: true })
            throw StorageException.Conflict(
                $"snapshot {snapshot.Id[..8]} holds files, not a dump: restore it without --command");
    }

    private static BackupRun WithoutDumpOptions(BackupRun restore) => restore with
    {
        LoadsIntoNewVolume = false, CopiesFiles = false, UsesTemporaryService = false,
        Settings = restore.Settings with { Command = [] },
    };

    private List<string> SiblingsToRestore(ResticSnapshot snapshot)
    {
        if (SnapshotNames.HasUnlistedSiblings(snapshot))
            throw SiblingError(snapshot, "the node cannot list all of them: upgrade it");
        var siblings = SnapshotNames.SiblingsOf(snapshot).ToArray();
        var orphaned = siblings
            .Where(name => IsOrphaned(name) && history.SiblingSnapshotOf(snapshot, name) is not null);
        return [.. _siblings.Transitive(run.Volume, siblings.Contains).Union(orphaned)];
    }

    /// <summary>Only snapshots link the two volumes: no service mounts either, and one has no active copy.</summary>
    private bool IsOrphaned(string sibling)
    {
        string[] both = [run.Volume, sibling];
        return !both.SelectMany(_siblings.ServicesOf).Any()
            && both.Any(volume => BackupCatalog.ActiveCopies(state, run.Namespace, volume).Length == 0);
    }

    private ResticSnapshot RequestedSnapshot() =>
        history.SnapshotsOf(run.Source).Where(s => SnapshotNames.BelongsTo(s, run)).ToArray() switch
        {
            [var only] => only,
            [] => throw StorageException.Conflict(
                $"the repository has no snapshot {run.Snapshot} of volume {run.Source}"),
            _ => throw StorageException.Conflict($"several snapshots begin with {run.Snapshot}: give more of the ID"),
        };

    private ResticSnapshot DefaultSnapshot() => history.DefaultOf(run.Source) ?? throw StorageException.Conflict(
        history.SnapshotsOf(run.Source) is [.., var newest]
            ? $"the repository has no good snapshot of volume {run.Source}: the newest "
                + $"{WhyInvalid(newest)}. To restore it anyway, add --snapshot {newest.Id[..8]}"
            : $"the repository has no snapshot of volume {run.Source}");

    private string? WhyInvalid(ResticSnapshot snapshot) => history.DefectOf(run.Source, snapshot);

    private BackupRun SiblingRunOf(string volume, ResticSnapshot chosen)
    {
        if (state.Format < Formats.DataSafety)
            throw SiblingError(chosen, "a manager runs an older version: upgrade it");
        if (run.ForbiddenVolumes.Contains(volume))
            throw SiblingError(chosen, $"you lack the host permissions of the tasks of volume {volume}");
        var listing = history.ListingOf(volume);
        if (listing is { Result.Error: { Length: > 0 } error })
            throw SiblingError(chosen, $"the repository of volume {volume} cannot be read: {error}");
        var match = history.SiblingSnapshotOf(chosen, volume)
            ?? throw SiblingError(chosen, $"the snapshot of volume {volume} is missing");
        if (state.Node(run.NodeId!.Value) is { } node
            && new RestoreTargets(state, run.Namespace, volume).ProblemOf(node) is { } problem)
            throw SiblingError(chosen, problem);
        return WithoutDumpOptions(run) with
        {
            Id = RunGroups.RunIdOf(run, volume), Meta = run.Meta with { Version = 0 }, Group = run.Id,
            Volume = volume, Source = volume, Snapshot = match.Id,
            LineageId = history.AcceptanceOf(volume).LineageIdAfterRestoreOf(match),
            Settings = run.Settings with { Repository = listing!.Repository, Command = [] },
        };
    }

    private StorageException SiblingError(ResticSnapshot snapshot, string reason) => StorageException.Conflict(
        $"snapshot {snapshot.Id[..8]} was saved together with other volumes, but {reason}. To restore only this "
        + $"volume, add --from {run.Volume}");

    private IEnumerable<string> WarningsOf(ResticSnapshot snapshot)
    {
        var isFromUnrelatedCluster = history.Owners.RankOf(snapshot) == 0; // not this cluster or an ancestor
        if (isFromUnrelatedCluster && SnapshotNames.OwnerOf(snapshot) is { } other)
            yield return $"snapshot {snapshot.Id[..8]} was taken by another cluster, {other}";
        var nodeIds = BackupCatalog.ActiveCopies(state, run.Namespace, run.Source).Select(copy => copy.NodeId);
        var unreported = new PendingReports(state, default).UnreportedNodes.ExceptBy(nodeIds, node => node.Id).ToList();
        if (unreported.Count > 0 && IsFromSameVolume)
            yield return "a newer copy may be on a node that has not connected since the cluster was restored: "
                + string.Join(", ", unreported.Take(5).Select(node => node.Description.Hostname));
        // A safety snapshot is taken automatically before a restore, to undo it. Choosing one needs no warning.
        if (!SnapshotNames.IsSafetySnapshot(snapshot) && WhyInvalid(snapshot) is { } defect)
            yield return $"snapshot {snapshot.Id[..8]} {defect}";
        var newest = history.SnapshotsOf(run.Source).LastOrDefault(s => !SnapshotNames.IsSafetySnapshot(s), snapshot);
        if (run.Snapshot.Length == 0 && WhyInvalid(newest) is { } reason)
            yield return $"the restored data is from {RestoreAmbiguity.TimeOf(snapshot)}, "
                + $"because the newest snapshot {reason}. To restore that one, add --snapshot {newest.Id[..8]}";
    }

    private IEnumerable<string> SiblingWarnings(ResticSnapshot snapshot, List<string> included)
    {
        var restored = state.All(StoredKinds.BackupRuns).Values
            .Where(other => other is { IsRestore: true, IsFinished: false } && other.Namespace == run.Namespace)
            .Select(other => other.Volume).Union(included).ToArray();
        foreach (var volume in _siblings.Of(run.Volume).Except(restored))
            yield return $"the same tasks write to volume {volume}, which is not part of this restore";
        var elsewhere = _siblings.MountedWith(run.Volume).Except(restored)
            .SelectMany(volume => BackupCatalog.ActiveCopies(state, run.Namespace, volume))
            .Where(copy => copy.IsBound && copy.NodeId != run.NodeId); // a bound copy pins its tasks to its node
        foreach (var copy in elsewhere)
            yield return $"the same tasks mount volume {copy.DisplayName} on node {copy.Hostname}, and will wait until "
                + "both volumes are on one node: restore or move that one too";
        foreach (var sibling in SkipsSiblings ? [] : SnapshotNames.SiblingsOf(snapshot).Except(restored))
            yield return $"volume {sibling} was saved in the same stop, but no service mounts both volumes now"
                + (history.SiblingSnapshotOf(snapshot, sibling) is { } match
                    ? $": its matching snapshot is {match.Id[..8]}"
                    : "");
    }
}
