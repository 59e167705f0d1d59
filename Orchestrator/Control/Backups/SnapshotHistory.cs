namespace Orchestrator.Control.Backups;

public sealed record VolumeSnapshots(string Volume, BackupRepository Repository, ResticResult Result);

/// <summary>Decides which restic snapshots are valid, for restore and retention. Volumes that are backed up together,
/// during one stop of their tasks, form a consistency group and are each other's siblings. Pure.</summary>
/// <remarks>A snapshot is invalid if a volume of its group had lost all its files or was replaced, for example by an
/// empty one. <see cref="SnapshotAcceptance"/> detects this, unless a user confirms it with --accept.</remarks>
public sealed class SnapshotHistory
{
    private readonly Dictionary<string, VolumeSnapshots> _listings = new(StringComparer.Ordinal);
    private readonly Dictionary<string, SnapshotAcceptance> _acceptances = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Volume, string? Group), ResticSnapshot> _byGroup = [];
    private readonly HashSet<string> _failedIds = [];
    private readonly Dictionary<string, BackupRun[]> _finishedRuns = new(StringComparer.Ordinal);

    public SnapshotHistory(StateSnapshot state, string ns, IEnumerable<VolumeSnapshots> listings)
    {
        var catalog = new BackupCatalog(state);
        Owners = new BackupOwners(state.Cluster!);
        foreach (var listing in listings)
        {
            var (volume, snapshots) = (listing.Volume, listing.Result.Snapshots);
            _listings[volume] = listing;
            _acceptances[volume] = new SnapshotAcceptance(state, catalog, ns, volume, snapshots);
            _finishedRuns[volume] = [.. catalog.Runs[BackupPolicy.KeyOf(ns, volume)].Where(run => run.IsFinished)];
            var failures = catalog.BackupsOf(ns, volume).Where(run => run.Phase == BackupPhase.Failed).ToArray();
            foreach (var snapshot in snapshots)
            {
                _byGroup[(volume, SnapshotNames.GroupOf(snapshot))] = snapshot;
                if (failures.Any(run => SnapshotNames.BelongsTo(snapshot, run)))
                    _failedIds.Add(snapshot.Id);
            }
        }
    }

    public BackupOwners Owners { get; }

    public VolumeSnapshots? ListingOf(string volume) => _listings.GetValueOrDefault(volume);

    public SnapshotAcceptance AcceptanceOf(string volume) => _acceptances[volume];

    /// <summary>Oldest first.</summary>
    public ImmutableArray<ResticSnapshot> SnapshotsOf(string volume) => ListingOf(volume)?.Result.Snapshots ?? [];

    public IEnumerable<ResticSnapshot> ValidSnapshotsOf(string volume) =>
        SnapshotsOf(volume).Where(snapshot => DefectOf(volume, snapshot) is null);

    public ResticSnapshot? SiblingSnapshotOf(ResticSnapshot snapshot, string sibling) =>
        SnapshotNames.GroupOf(snapshot) is { } groupId ? _byGroup.GetValueOrDefault((sibling, groupId)) : null;

    /// <returns>why it is not restored by default, as text to follow "snapshot ID"; null if it is valid</returns>
    public string? DefectOf(string volume, ResticSnapshot snapshot)
    {
        if (_failedIds.Contains(snapshot.Id))
            return "is from a backup that failed";
        if (SnapshotNames.IsSafetySnapshot(snapshot))
            return "was taken just before a restore";
        if (_acceptances[volume].IsSuspect(snapshot))
            return $"was taken after volume {volume} was replaced";
        foreach (var sibling in ListedSiblingsOf(snapshot))
        {
            if (SiblingSnapshotOf(snapshot, sibling) is not { } match)
                return $"has no snapshot of volume {sibling} from the same stop";
            if (_acceptances[sibling].IsSuspect(match))
                return $"was taken after volume {sibling} was replaced";
        }
        var emptied = SnapshotNames.SiblingsOf(snapshot).Prepend(volume).FirstOrDefault(name =>
            (name == volume ? snapshot : SiblingSnapshotOf(snapshot, name)) is { } match
            && _acceptances[name].IsEmptied(match));
        return emptied is null ? null : $"was taken after volume {emptied} was emptied";
    }

    /// <summary>Whether the consistency group is complete, but one of its volumes was replaced or emptied. Only the
    /// user knows whether that was intended.</summary>
    public bool IsAfterDataLoss(string volume, ResticSnapshot snapshot)
    {
        if (_failedIds.Contains(snapshot.Id) || SnapshotNames.IsSafetySnapshot(snapshot))
            return false;
        var isComplete = ListedSiblingsOf(snapshot).All(sibling => SiblingSnapshotOf(snapshot, sibling) is not null);
        return isComplete && DefectOf(volume, snapshot) is not null; // the only other defects are losses of data
    }

    /// <summary>Omits siblings without any snapshot: their repository is unknown or unreadable, so the group may be
    /// complete.</summary>
    private IEnumerable<string> ListedSiblingsOf(ResticSnapshot snapshot) =>
        SnapshotNames.SiblingsOf(snapshot).Where(name => !SnapshotsOf(name).IsEmpty);

    /// <summary>Finds a valid snapshot with this cluster's ID that none of its backups took. The cluster has then
    /// returned to an older disk image, or a clone of it uses the repository.</summary>
    /// <returns>null also if the recorded runs cannot tell: a failed backup may have saved a snapshot</returns>
    public ResticSnapshot? UnrecordedSnapshotOf(string volume)
    {
        var runs = _finishedRuns.GetValueOrDefault(volume, []);
        if (runs.LastOrDefault() is not { IsRestore: false, Phase: BackupPhase.Succeeded } last)
            return null;
        return SnapshotsOf(volume).SkipWhile(snapshot => !SnapshotNames.BelongsTo(snapshot, last))
            .LastOrDefault(snapshot => Owners.IsOwn(snapshot) && DefectOf(volume, snapshot) is null
                && !runs.Any(run => SnapshotNames.BelongsTo(snapshot, run)));
    }

    public ResticSnapshot? LastRecordedSnapshotOf(string volume) => SnapshotsOf(volume).LastOrDefault(
        snapshot => _finishedRuns[volume].Any(run => !run.IsRestore && SnapshotNames.BelongsTo(snapshot, run)));

    /// <summary>The newest valid snapshot, or null. <c>RankOf</c> puts this cluster's snapshots above those of the
    /// clusters that it was restored from, and those above the snapshots of unrelated clusters.</summary>
    public ResticSnapshot? DefaultSnapshotOf(string volume) =>
        SnapshotsOf(volume).OrderBy(Owners.RankOf).LastOrDefault(snapshot => DefectOf(volume, snapshot) is null);
}
