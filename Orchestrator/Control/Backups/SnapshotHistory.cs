using Orchestrator.Control.Store;

namespace Orchestrator.Control.Backups;

public sealed record VolumeSnapshots(string Volume, BackupRepository Repository, ResticResult Result);

/// <summary>Decides which restic snapshots are valid, for restore and retention. Volumes that are backed up while their
/// tasks are stopped together form a consistency group, and are each other's partners. A volume is replaced if it got
/// other data, as after a reset, and emptied if it lost all its files; see <see cref="SnapshotAcceptance"/>. Pure.</summary>
public sealed class SnapshotHistory
{
    private readonly Dictionary<string, VolumeSnapshots> _listings = new(StringComparer.Ordinal);
    private readonly Dictionary<string, SnapshotAcceptance> _acceptances = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Volume, string? Group), ResticSnapshot> _byGroup = [];
    private readonly HashSet<string> _failed = [];

    public SnapshotHistory(StateSnapshot state, string ns, IEnumerable<VolumeSnapshots> listings)
    {
        var catalog = new BackupCatalog(state);
        Owners = new BackupOwners(state.Cluster!);
        foreach (var listing in listings)
        {
            var (volume, snapshots) = (listing.Volume, listing.Result.Snapshots);
            _listings[volume] = listing;
            _acceptances[volume] = new SnapshotAcceptance(state, catalog, ns, volume, snapshots);
            var failures = catalog.BackupsOf(ns, volume).Where(run => run.Phase == BackupPhase.Failed).ToArray();
            foreach (var snapshot in snapshots)
            {
                _byGroup[(volume, SnapshotNames.GroupOf(snapshot))] = snapshot;
                if (failures.Any(run => SnapshotNames.BelongsTo(snapshot, run)))
                    _failed.Add(snapshot.Id);
            }
        }
    }

    public BackupOwners Owners { get; }

    public VolumeSnapshots? ListingOf(string volume) => _listings.GetValueOrDefault(volume);

    public SnapshotAcceptance AcceptanceOf(string volume) => _acceptances[volume];

    /// <summary>Oldest first.</summary>
    public ImmutableArray<ResticSnapshot> SnapshotsOf(string volume) => ListingOf(volume)?.Result.Snapshots ?? [];

    public bool IsOwn(ResticSnapshot snapshot) => Owners.IsOwn(snapshot);

    /// <returns>the partner's snapshot in the same consistency group; null if it is missing</returns>
    public ResticSnapshot? SiblingSnapshotOf(ResticSnapshot snapshot, string partner) =>
        SnapshotNames.GroupOf(snapshot) is { } groupId ? _byGroup.GetValueOrDefault((partner, groupId)) : null;

    /// <returns>why it is not restored by default, as text to follow "snapshot ID"; null if it is valid</returns>
    public string? DefectOf(string volume, ResticSnapshot snapshot)
    {
        if (_failed.Contains(snapshot.Id))
            return "is from a backup that failed";
        if (SnapshotNames.IsSafetySnapshot(snapshot))
            return "was taken just before a restore";
        if (_acceptances[volume].IsReplaced(snapshot))
            return $"was taken after volume {volume} was replaced";
        // Skip partners without any snapshot: their repository is unknown or unreadable, so the group may be complete.
        foreach (var partner in SnapshotNames.SiblingsOf(snapshot).Where(name => !SnapshotsOf(name).IsEmpty))
        {
            if (SiblingSnapshotOf(snapshot, partner) is not { } match)
                return $"has no snapshot of volume {partner} from the same stop";
            if (_acceptances[partner].IsReplaced(match))
                return $"was taken after volume {partner} was replaced";
        }
        return EmptiedIn(volume, snapshot) is [var emptied, ..]
            ? $"was taken after volume {emptied} was emptied"
            : null;
    }

    /// <summary>The consistency group is complete, but one of its volumes was replaced or emptied. Only the user knows
    /// whether that was intended.</summary>
    public bool IsAfterDataLoss(string volume, ResticSnapshot snapshot)
    {
        if (_failed.Contains(snapshot.Id) || SnapshotNames.IsSafetySnapshot(snapshot))
            return false;
        var partners = SnapshotNames.SiblingsOf(snapshot).Where(name => !SnapshotsOf(name).IsEmpty);
        return partners.All(partner => SiblingSnapshotOf(snapshot, partner) is not null)
            && DefectOf(volume, snapshot) is not null;
    }

    /// <summary>The volumes of the snapshot's consistency group that had lost all their files.</summary>
    public string[] EmptiedIn(string volume, ResticSnapshot snapshot) =>
    [
        .. SnapshotNames.SiblingsOf(snapshot).Prepend(volume).Where(name =>
            (name == volume ? snapshot : SiblingSnapshotOf(snapshot, name)) is { } match
            && _acceptances[name].IsEmptied(match)),
    ];

    /// <returns>the newest valid snapshot, preferably of this cluster or one it was restored from; else null</returns>
    public ResticSnapshot? DefaultOf(string volume) =>
        SnapshotsOf(volume).OrderBy(Owners.RankOf).LastOrDefault(snapshot => DefectOf(volume, snapshot) is null);
}
