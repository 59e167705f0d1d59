using Orchestrator.Control.Store;

namespace Orchestrator.Control.Backups;

/// <summary>The result of listing one volume's snapshots.</summary>
public sealed record VolumeSnapshots(string Volume, BackupRepository Repository, ResticResult Result);

/// <summary>Decides which restic snapshots are good, for restore and retention. Volumes backed up during one stop of
/// their tasks are partners; their snapshots form a set (a consistency group). A volume is "replaced" if it got other
/// data, as after a reset, and "emptied" if it lost all its files; see <see cref="VolumeLineage"/>. Pure.</summary>
public sealed class SnapshotHistory
{
    private readonly Dictionary<string, VolumeSnapshots> _listings = new(StringComparer.Ordinal);
    private readonly Dictionary<string, VolumeLineage> _lineages = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Volume, string? Set), ResticSnapshot> _bySet = [];
    private readonly HashSet<string> _failed = [];

    public SnapshotHistory(StateSnapshot state, string ns, IEnumerable<VolumeSnapshots> listings)
    {
        var catalog = new BackupCatalog(state);
        Owners = new BackupOwners(state.Cluster!);
        foreach (var listing in listings)
        {
            var (volume, snapshots) = (listing.Volume, listing.Result.Snapshots);
            _listings[volume] = listing;
            _lineages[volume] = new VolumeLineage(state, catalog, ns, volume, snapshots);
            var failures = catalog.BackupsOf(ns, volume).Where(run => run.Phase == BackupPhase.Failed).ToArray();
            foreach (var snapshot in snapshots)
            {
                _bySet[(volume, SnapshotNames.GroupOf(snapshot))] = snapshot;
                if (failures.Any(run => SnapshotNames.BelongsTo(snapshot, run)))
                    _failed.Add(snapshot.Id);
            }
        }
    }

    public BackupOwners Owners { get; }

    public VolumeSnapshots? ListingOf(string volume) => _listings.GetValueOrDefault(volume);

    public VolumeLineage LineageOf(string volume) => _lineages[volume];

    /// <summary>Oldest first.</summary>
    public ImmutableArray<ResticSnapshot> SnapshotsOf(string volume) => ListingOf(volume)?.Result.Snapshots ?? [];

    public bool IsOwn(ResticSnapshot snapshot) => Owners.IsOwn(snapshot);

    /// <returns>the partner's snapshot in the same set; null if it is missing</returns>
    public ResticSnapshot? PartnerSnapshotOf(ResticSnapshot snapshot, string partner) =>
        SnapshotNames.GroupOf(snapshot) is { } set ? _bySet.GetValueOrDefault((partner, set)) : null;

    /// <returns>why it is not restored by default, as the rest of "snapshot ID ..."; null if it is good</returns>
    public string? DefectOf(string volume, ResticSnapshot snapshot)
    {
        if (_failed.Contains(snapshot.Id))
            return "is from a backup that failed";
        if (SnapshotNames.IsSafetySnapshot(snapshot))
            return "was taken just before a restore";
        if (_lineages[volume].IsReplaced(snapshot))
            return $"was taken after volume {volume} was replaced";
        // A partner without any snapshot has an unknown or unreadable repository, which is no evidence about a set.
        foreach (var partner in SnapshotNames.PartnersOf(snapshot).Where(name => !SnapshotsOf(name).IsEmpty))
        {
            if (PartnerSnapshotOf(snapshot, partner) is not { } match)
                return $"has no snapshot of volume {partner} from the same stop";
            if (_lineages[partner].IsReplaced(match))
                return $"was taken after volume {partner} was replaced";
        }
        return EmptiedIn(volume, snapshot) is [var emptied, ..]
            ? $"was taken after volume {emptied} was emptied"
            : null;
    }

    /// <summary>The set is complete, but a volume was replaced or emptied: only a user knows if on purpose.</summary>
    public bool IsAfterDataLoss(string volume, ResticSnapshot snapshot)
    {
        if (_failed.Contains(snapshot.Id) || SnapshotNames.IsSafetySnapshot(snapshot))
            return false;
        var partners = SnapshotNames.PartnersOf(snapshot).Where(name => !SnapshotsOf(name).IsEmpty);
        return partners.All(partner => PartnerSnapshotOf(snapshot, partner) is not null)
            && DefectOf(volume, snapshot) is not null;
    }

    /// <summary>The volumes of the snapshot's set that had lost all their files.</summary>
    public string[] EmptiedIn(string volume, ResticSnapshot snapshot) =>
    [
        .. SnapshotNames.PartnersOf(snapshot).Prepend(volume).Where(name =>
            (name == volume ? snapshot : PartnerSnapshotOf(snapshot, name)) is { } match
            && _lineages[name].IsEmptied(match)),
    ];

    /// <returns>the newest good snapshot, preferably of this cluster or one it was restored from; else null</returns>
    public ResticSnapshot? DefaultOf(string volume) =>
        SnapshotsOf(volume).OrderBy(Owners.RankOf).LastOrDefault(snapshot => DefectOf(volume, snapshot) is null);
}
