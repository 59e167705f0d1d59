namespace Orchestrator.Control.Backups;

/// <summary>Extends a restore to the siblings of its volume. A backup stops a task once, and saves all volumes that the
/// task writes to. These siblings are consistent only with each other, so they are restored together. Pure.</summary>
/// <remarks>The snapshot's tags list the volumes that were saved with it, but the services may have changed since. A
/// saved volume is restored only if it is still a sibling, or if no service mounts the volumes.</remarks>
internal sealed class SiblingRestores(
    StateSnapshot state, BackupRun run, SnapshotHistory history, ResticSnapshot snapshot)
{
    private readonly VolumeSiblings _current = new(state, run.Namespace); // according to today's tasks and services

    private IEnumerable<string> SavedSiblings => SnapshotNames.SiblingsOf(snapshot);

    /// <summary>With <c>--from</c>, the user names the one volume whose backup to read.</summary>
    private bool RestoresOneVolume => run.SkipsSiblingVolumes || !run.RestoresOwnSnapshot;

    /// <exception cref="StorageException">a sibling cannot be restored</exception>
    public BackupRun[] NewRuns()
    {
        if (RestoresOneVolume)
            return [];
        if (SnapshotNames.HasUnlistedSiblings(snapshot))
            throw Error("its tags do not name all of them");
        var stillSiblings = _current.Transitive(run.Volume, SavedSiblings.ToArray().Contains); // and their siblings
        var unmounted = SavedSiblings.Where(name => SnapshotOf(name) is not null
            && (IsLinkedOnlyBySnapshot(name) || _current.AreLinkedByImage(run.Volume, name)));
        return [.. stillSiblings.Union(unmounted).Select(NewRun)];
    }

    /// <summary>Warns about the related volumes that neither this restore nor another one includes.</summary>
    public IEnumerable<string> Warnings(BackupRun[] included)
    {
        var restored = state.All(StoredKinds.BackupRuns).Values
            .Where(other => other is { IsRestore: true, IsFinished: false } && other.Namespace == run.Namespace)
            .Concat(included).Select(other => other.Volume).ToArray();
        foreach (var volume in _current.Of(run.Volume).Except(restored))
            yield return $"the same tasks write to volume {volume}, which is not part of this restore";
        var onOtherNodes = _current.MountedWith(run.Volume).Except(restored) // includes read-only mounts
            .SelectMany(volume => BackupCatalog.ActiveCopies(state, run.Namespace, volume))
            .Where(copy => copy.IsBound && copy.NodeId != run.NodeId); // a bound copy pins its tasks to its node
        foreach (var copy in onOtherNodes)
            yield return $"the same tasks mount volume {copy.DisplayName} on node {copy.Hostname}, and will wait until "
                + "both volumes are on one node: restore or move that one too";
        if (RestoresOneVolume)
            yield break;
        foreach (var sibling in SavedSiblings.Except(restored))
            yield return $"volume {sibling} was saved in the same stop, but no service mounts both volumes now"
                + (SnapshotOf(sibling) is { } match ? $": its matching snapshot is {match.Id[..8]}" : "");
    }

    /// <summary>No service mounts either volume, and one of them exists on no node. Only the snapshot can then tell
    /// that they belong together, so the sibling is included too.</summary>
    private bool IsLinkedOnlyBySnapshot(string sibling)
    {
        string[] both = [run.Volume, sibling];
        return !both.SelectMany(_current.ServicesOf).Any()
            && both.Any(volume => BackupCatalog.ActiveCopies(state, run.Namespace, volume).Length == 0);
    }

    private ResticSnapshot? SnapshotOf(string sibling) => history.SiblingSnapshotOf(snapshot, sibling);

    private BackupRun NewRun(string volume)
    {
        if (run.ForbiddenVolumes.Contains(volume))
            throw Error($"you lack the host permissions of the tasks of volume {volume}");
        var listing = history.ListingOf(volume);
        if (listing is { Result.Error: { Length: > 0 } error })
            throw Error($"the repository of volume {volume} cannot be read: {error}");
        var match = SnapshotOf(volume) ?? throw Error($"the snapshot of volume {volume} is missing");
        if (state.Node(run.NodeId!.Value) is { } node
            && new RestoreTargets(state, run.Namespace, volume).ProblemOf(node) is { } problem)
            throw Error(problem);
        // The restored volume gets this ID for its data, so that its next backup does not report it as replaced.
        var lineageId = history.AcceptanceOf(volume).LineageIdAfterRestoreOf(match);
        return run.AsFileRestore() with
        {
            Id = RunGroups.RunIdOf(run, volume), Meta = run.Meta with { Version = 0 }, Group = run.Id,
            Volume = volume, Source = volume, Snapshot = match.Id, LineageId = lineageId,
            SnapshotAt = match.Time, Owner = SnapshotNames.ReplicaOf(match, volume),
            Settings = run.Settings with { Repository = listing!.Repository, Command = [] },
        };
    }

    private StorageException Error(string reason) => StorageException.Conflict(
        $"snapshot {snapshot.Id[..8]} was saved together with other volumes, but {reason}. To restore only this "
        + $"volume, add --from {run.Volume}");
}
