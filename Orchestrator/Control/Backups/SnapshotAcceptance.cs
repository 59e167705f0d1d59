using Orchestrator.Control.StoredData;

namespace Orchestrator.Control.Backups;

/// <summary>Classifies a volume's snapshots as good or suspect, so that backups of an accidentally replaced volume do
/// not supersede those of the real data. A "copy" is the volume's instance on one node. Pure.</summary>
/// <remarks>A lineage ID identifies the volume's data, and changes when the volume is replaced. For example:
/// 1. Backups of the original data are tagged <c>lineage=A</c>. They are good.
/// 2. An empty volume replaces it. Its backups are tagged <c>lineage=B replaces=A</c>. They are suspect.
/// 3. A user accepts B with <c>--accept</c>, or restores a snapshot of A. Later backups are good again.
/// An older snapshot may be untagged: it has neither tag, and its snapshot ID serves as its lineage ID. A snapshot is
/// in the ancestry if this cluster took it, or a cluster from whose backup this cluster was restored.</remarks>
public sealed class SnapshotAcceptance
{
    private readonly BackupOwners _owners;
    private readonly BackupRun[] _succeededRuns;
    private readonly ImmutableArray<ResticSnapshot> _snapshots;
    private readonly HashSet<string> _suspectIds;
    private readonly HashSet<string> _emptiedIds = [];

    /// <param name="snapshots">oldest first</param>
    public SnapshotAcceptance(
        StateSnapshot state, BackupCatalog catalog, string ns, string volume, ImmutableArray<ResticSnapshot> snapshots)
    {
        (_owners, _snapshots) = (new BackupOwners(state.Cluster!), snapshots);
        var activeCopy = BackupCatalog.ActiveCopies(state, ns, volume) is [var copy] ? copy : null;
        _succeededRuns =
        [
            .. catalog.Runs[BackupPolicy.KeyOf(ns, volume)]
                .Where(run => run is { Phase: BackupPhase.Succeeded, LineageId.Length: > 0 })
                .OrderBy(run => run.PhaseStartedAt),
        ];
        var taggedSuspect = snapshots.Where(s => SnapshotNames.ReplacedLineageIdOf(s) is not null);
        var untagged = new SuspectUntaggedSnapshots(snapshots, _succeededRuns, activeCopy, _owners);
        _suspectIds = [.. taggedSuspect.Concat(untagged.Find()).Select(s => s.Id)];
        MarkEmptied();
    }

    private IEnumerable<ResticSnapshot> GoodSnapshots => _snapshots.Where(s => !IsSuspect(s));

    /// <summary>Prefers this cluster's snapshots over those of the clusters that it was restored from.</summary>
    private ResticSnapshot? LastGood => GoodSnapshots.OrderBy(_owners.RankOf).LastOrDefault();

    public bool IsSuspect(ResticSnapshot snapshot) => _suspectIds.Contains(snapshot.Id);

    /// <summary>A separate check of good snapshots: the volume was not replaced, but has lost all its files.</summary>
    public bool IsEmptied(ResticSnapshot snapshot) => _emptiedIds.Contains(snapshot.Id);

    /// <summary>The lineage ID that the volume gets from a restore. Restored data should count as good, even if it is
    /// from an earlier lineage, so it gets the last good snapshot's ID. Only suspect data keeps its own ID.</summary>
    public string LineageIdAfterRestoreOf(ResticSnapshot snapshot)
    {
        // A safety snapshot allows undoing a restore. It is tagged as suspect only so that it is never the default.
        var hasSuspectData = IsSuspect(snapshot) && !SnapshotNames.IsSafetySnapshot(snapshot);
        return SnapshotNames.LineageIdOf(hasSuspectData ? snapshot : LastGood ?? snapshot);
    }

    /// <summary>The lineage ID of the good data. If the copy has another one, its next backup is suspect.</summary>
    public string AcceptedLineageId(Volume copy, BackupRepository repository)
    {
        if (LastGood is not { } lastGood)
            return LineageIdOfMissingSnapshots(repository) ?? copy.LineageId; // the copy's ID for a first backup
        // An untagged snapshot did not record the copy's lineage ID, so the IDs can differ for the same data.
        var isSameData = !SnapshotNames.HasLineageId(lastGood) && StillContainsDataOf(copy, lastGood);
        return isSameData ? copy.LineageId : SnapshotNames.LineageIdOf(lastGood);
    }

    /// <summary>After a failover, a repository in a local folder lacks the good snapshots, which are on the old node.
    /// The last <c>replaces=</c> tag, or else the last successful run, then gives their lineage ID.</summary>
    private string? LineageIdOfMissingSnapshots(BackupRepository repository) =>
        _snapshots.Select(SnapshotNames.ReplacedLineageIdOf).LastOrDefault(lineageId => lineageId is not null)
        ?? _succeededRuns.LastOrDefault(run => run.Settings.Repository.Location == repository.Location)?.LineageId;

    /// <summary>Marks each empty snapshot that follows one with files, until a user accepts the empty volume.</summary>
    private void MarkEmptied()
    {
        var (hadFiles, hasAncestrySnapshots) = (false, _snapshots.Any(_owners.IsInAncestry));
        foreach (var snapshot in GoodSnapshots)
        {
            // Ignore --accept from a cluster outside the ancestry, such as one that tests disaster recovery. The
            // exception is a volume whose snapshots are all from such clusters.
            var mayAccept = _owners.IsInAncestry(snapshot) || !hasAncestrySnapshots;
            if (!SnapshotNames.IsEmpty(snapshot))
                hadFiles = true;
            else if (SnapshotNames.IsAccepted(snapshot) && mayAccept)
                hadFiles = false;
            else if (hadFiles)
                _emptiedIds.Add(snapshot.Id);
        }
    }

    /// <summary>Whether the copy still contains the data of an untagged snapshot. The copy must have the lineage ID of
    /// the last successful run. Without such a run, the copy must not be newer than the snapshot.</summary>
    private bool StillContainsDataOf(Volume copy, ResticSnapshot older)
    {
        var suspectLineageIds = _snapshots.Where(IsSuspect).Select(SnapshotNames.LineageIdOf);
        if (!_owners.IsInAncestry(older) || suspectLineageIds.Contains(copy.LineageId))
            return false;
        return _succeededRuns is [.., var run] ? run.LineageId == copy.LineageId : copy.Meta.CreatedAt <= older.Time;
    }
}
