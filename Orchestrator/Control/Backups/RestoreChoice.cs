using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Backups;

/// <summary>Chooses the restic snapshot to restore: the requested one, or else the newest valid one. The other volumes
/// of its consistency group (siblings) are restored too if the same tasks still write to them. Pure.</summary>
/// <remarks>Several clusters may write to one repository. By default, this cluster's snapshots are preferred, then
/// those of the clusters that it was restored from (its ancestors), and then those of unrelated clusters.</remarks>
public sealed class RestoreChoice(StateSnapshot state, BackupRun run, SnapshotHistory history)
{
    private readonly VolumeSiblings _siblings = new(state, run.Namespace);

    /// <summary>False if the caller restores the sibling volumes itself.</summary>
    public bool WarnsAboutSiblings { get; init; } = true;

    private bool IsFromSameVolume => run.Source == run.Volume;

    private bool SkipsSiblings => run.SkipsSiblingVolumes || !IsFromSameVolume;

    private BackupOwners Owners => history.Owners;

    /// <returns>the run with its chosen snapshot, followed by a new run for each sibling volume</returns>
    /// <exception cref="StorageException">no snapshot fits, or a sibling volume cannot be restored</exception>
    public BackupRun[] Decide()
    {
        var snapshot = run.Snapshot.Length > 0 ? RequestedSnapshot() : DefaultSnapshot();
        if (run.Snapshot.Length == 0)
            RequireUnambiguous(snapshot);
        var isDump = SnapshotNames.KindOf(snapshot) == SnapshotNames.Dump;
        RequireMatchingCommand(snapshot, isDump);
        var siblings = SkipsSiblings ? [] : SiblingsToRestore(snapshot);
        var mainRun = run with
        {
            Snapshot = snapshot.Id,
            // A lineage ID identifies a volume's data: a move keeps it, and a wipe changes it. The restored volume gets
            // the ID that later backups accept, so that they do not mistake the restore for a wipe.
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
        // The policy's restore command is not an error here: the snapshot may predate the policy's use of dumps.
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

    /// <summary>Rejects the default snapshot if newer data may exist, because only the user can choose.</summary>
    private void RequireUnambiguous(ResticSnapshot chosen)
    {
        var chosenOption = $"--snapshot {chosen.Id[..8]} for the data of {TimeOf(chosen)}";
        if (LaterSnapshotAfterDataLoss(chosen) is { } suspect)
            throw StorageException.Conflict($"snapshot {suspect.Id[..8]} of {TimeOf(suspect)} "
                + $"{WhyInvalid(suspect)}. Add --snapshot {suspect.Id[..8]} to restore it, "
                + $"or {chosenOption}");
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
        if (!IsFromSameVolume || BackupCatalog.ActiveCopies(state, run.Namespace, run.Volume) is not [var active])
            return null;
        var lineageId = SnapshotNames.LineageIdOf(snapshot);
        var hasFailedOver = active.Warning.Length > 0 && active.LineageId != lineageId; // a failover sets Warning
        if (!hasFailedOver && state.Node(active.NodeId) is { IsDown: false })
            return null;
        return state.Volumes.StartingWith($"{active.Name}/").Select(pair => pair.Value)
            .Where(copy => copy is { IsStale: true, IsIncomplete: false, IsCreated: true, RemovalId.Length: 0 })
            .Where(copy => copy.LineageId == lineageId && state.Node(copy.NodeId) is { IsDown: false })
            .Where(copy => copy.Generation > snapshot.Time.ToUnixTimeMilliseconds())
            .MaxBy(copy => copy.Generation);
    }

    private static string TimeOf(ResticSnapshot snapshot) =>
        FormattableString.Invariant($"{snapshot.Time.UtcDateTime:u}");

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
        var isFromUnrelatedCluster = Owners.RankOf(snapshot) == 0;
        if (isFromUnrelatedCluster && SnapshotNames.OwnerOf(snapshot) is { } other)
            yield return $"snapshot {snapshot.Id[..8]} was taken by another cluster, {other}";
        var nodeIds = BackupCatalog.ActiveCopies(state, run.Namespace, run.Source).Select(copy => copy.NodeId);
        var unreported = new PendingReports(state, default).UnreportedNodes.ExceptBy(nodeIds, node => node.Id).ToList();
        if (unreported.Count > 0 && IsFromSameVolume)
            yield return "a newer copy may be on a node that has not connected since the cluster was restored: "
                + string.Join(", ", unreported.Take(5).Select(node => node.Description.Hostname));
        // A safety snapshot exists to undo a restore, so choosing one needs no warning.
        if (!SnapshotNames.IsSafetySnapshot(snapshot) && WhyInvalid(snapshot) is { } defect)
            yield return $"snapshot {snapshot.Id[..8]} {defect}";
        var newest = history.SnapshotsOf(run.Source).LastOrDefault(s => !SnapshotNames.IsSafetySnapshot(s), snapshot);
        if (run.Snapshot.Length == 0 && WhyInvalid(newest) is { } reason)
            yield return $"the restored data is from {TimeOf(snapshot)}, "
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
            .Where(copy => copy.IsBound && copy.NodeId != run.NodeId);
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
