using Orchestrator.Control.Store;

namespace Orchestrator.Control.Backups;

/// <summary>Classifies a volume's snapshots as good or suspect, so that backups of an accidentally replaced volume do
/// not supersede those of the real data. A "copy" is the volume's instance on one node. Pure.</summary>
/// <remarks>A lineage ID identifies the volume's data, and changes when the volume is replaced. For example:
/// 1. Backups of the original data are tagged <c>lineage=A</c>. They are good.
/// 2. An empty volume replaces it. Its backups are tagged <c>lineage=B replaces=A</c>. They are suspect.
/// 3. A user accepts B, with <c>--accept</c> or by restoring a suspect snapshot. Later backups are good again.
/// A legacy snapshot, from before 0.4, has neither tag. Its snapshot ID serves as its lineage ID.</remarks>
public sealed class SnapshotAcceptance
{
    private readonly BackupOwners _owners;
    private readonly Volume? _activeCopy;
    private readonly BackupRun[] _succeededRuns;
    private readonly ImmutableArray<ResticSnapshot> _snapshots;
    private readonly HashSet<string> _suspectIds;
    private readonly HashSet<string> _emptiedIds = [];

    /// <param name="snapshots">oldest first</param>
    public SnapshotAcceptance(
        StateSnapshot state, BackupCatalog catalog, string ns, string volume, ImmutableArray<ResticSnapshot> snapshots)
    {
        (_owners, _snapshots) = (new BackupOwners(state.Cluster!), snapshots);
        _activeCopy = BackupCatalog.ActiveCopies(state, ns, volume) is [var copy] ? copy : null;
        _succeededRuns =
        [
            .. catalog.Runs[BackupPolicy.KeyOf(ns, volume)]
                .Where(run => run is { Phase: BackupPhase.Succeeded, LineageId.Length: > 0 })
                .OrderBy(run => run.PhaseStartedAt),
        ];
        var taggedSuspect = snapshots.Where(s => ReplacesTagOf(s) is not null);
        _suspectIds = [.. taggedSuspect.Concat(InferSuspectLegacy()).Select(s => s.Id)];
        MarkEmptied();
    }

    private IEnumerable<ResticSnapshot> GoodSnapshots => _snapshots.Where(s => !_suspectIds.Contains(s.Id));

    /// <summary>Prefers this cluster's snapshots over those of the clusters that it was restored from.</summary>
    private ResticSnapshot? LastGood => GoodSnapshots.OrderBy(_owners.RankOf).LastOrDefault();

    /// <summary>Whether the snapshot is of a replaced volume, and therefore suspect.</summary>
    public bool IsReplaced(ResticSnapshot snapshot) => _suspectIds.Contains(snapshot.Id);

    /// <summary>A separate check of good snapshots: the volume was not replaced, but has lost all its files.</summary>
    public bool IsEmptied(ResticSnapshot snapshot) => _emptiedIds.Contains(snapshot.Id);

    /// <summary>Restoring a replaced volume's snapshot accepts it, except an automatic pre-restore backup.</summary>
    public string LineageIdAfterRestoreOf(ResticSnapshot snapshot) => SnapshotNames.LineageIdOf(
        IsReplaced(snapshot) && !SnapshotNames.IsSafetySnapshot(snapshot) ? snapshot : LastGood ?? snapshot);

    /// <summary>The lineage ID of the good data. If the copy has another one, its next backup is suspect.</summary>
    public string AcceptedLineageId(Volume copy, BackupRepository repository)
    {
        if (LastGood is { } lastGood)
        {
            // A legacy snapshot did not record the copy's lineage ID, so the IDs can differ for the same data.
            var isSameLegacyData = !SnapshotNames.HasLineageId(lastGood) && StillContainsDataOf(copy, lastGood);
            return isSameLegacyData ? copy.LineageId : SnapshotNames.LineageIdOf(lastGood);
        }
        // A repository in a local folder lacks the good snapshots after a failover. A tag or a run may still name them.
        return _snapshots.Select(ReplacesTagOf).LastOrDefault(lineageId => lineageId is not null)
            ?? _succeededRuns.LastOrDefault(run => run.Settings.Repository.Location == repository.Location)?.LineageId
            ?? copy.LineageId; // this is the first backup to the repository
    }

    /// <summary>Marks each empty snapshot that follows one with files, until a user accepts the empty volume.</summary>
    private void MarkEmptied()
    {
        var (hadFiles, hasOwnSnapshots) = (false, _snapshots.Any(IsFromOwnCluster));
        // An acceptance by an unrelated cluster, such as a restore rehearsal, does not apply to this cluster's data.
        foreach (var snapshot in GoodSnapshots)
        {
            if (!SnapshotNames.IsEmpty(snapshot))
                hadFiles = true;
            else if (SnapshotNames.IsAccepted(snapshot) && (IsFromOwnCluster(snapshot) || !hasOwnSnapshots))
                hadFiles = false;
            else if (hadFiles)
                _emptiedIds.Add(snapshot.Id);
        }
    }

    /// <summary>Whether the snapshot was taken by this cluster, or by one that it was restored from.</summary>
    private bool IsFromOwnCluster(ResticSnapshot snapshot) => _owners.RankOf(snapshot) > 0; // 0 is an unrelated cluster

    private static string? ReplacesTagOf(ResticSnapshot snapshot) => SnapshotNames.ReplacedLineageIdOf(snapshot);

    /// <summary>Whether the copy still contains the data of a legacy snapshot. The last successful run's lineage ID
    /// decides. Without such a run, the copy must not be newer than the snapshot.</summary>
    private bool StillContainsDataOf(Volume copy, ResticSnapshot legacy)
    {
        if (!IsFromOwnCluster(legacy) || HasSuspectSnapshots(copy))
            return false;
        return _succeededRuns is [.., var run] ? run.LineageId == copy.LineageId : copy.Meta.CreatedAt <= legacy.Time;
    }

    private bool HasSuspectSnapshots(Volume copy) =>
        _snapshots.Any(s => _suspectIds.Contains(s.Id) && SnapshotNames.LineageIdOf(s) == copy.LineageId);

    /// <summary>Legacy snapshots have no <c>replaces=</c> tag, so other evidence must show which are suspect.</summary>
    private IEnumerable<ResticSnapshot> InferSuspectLegacy()
    {
        // The backup run warned that the volume was replaced.
        var warned = LegacySnapshots.Where(HasReplacementWarning).ToList();
        // Old runs and their warnings get pruned, so one warning makes all snapshots since the replacement suspect.
        var sinceReplacement = warned.Count > 0 ? LegacySinceReplacement() : [];
        // After the legacy snapshots S1 and S2, a tag replaces=S1 says that S1 was the last good one, so S2 is suspect.
        var skippedByTag = _snapshots.DistinctBy(ReplacesTagOf)
            .SelectMany(tagged => LegacyBetween(ReplacesTagOf(tagged), tagged.Time));
        // The same holds if a restore has given the active copy the lineage ID S1.
        var skippedByRestore = _activeCopy is { } copy ? LegacyBetween(copy.LineageId, copy.Meta.CreatedAt) : [];
        return warned.Concat(sinceReplacement).Concat(skippedByTag).Concat(skippedByRestore);
    }

    private IEnumerable<ResticSnapshot> LegacySnapshots => _snapshots.Where(s => !SnapshotNames.HasLineageId(s));

    private bool HasReplacementWarning(ResticSnapshot snapshot) => _succeededRuns.Any(run =>
        !run.IsRestore && SnapshotNames.BelongsTo(snapshot, run) && LegacyMessages.FoundReplacedVolume(run));

    /// <summary>The snapshots of the active copy, if it is a replacement: it inherited no lineage ID from a move or a
    /// restore, and its own is not the good one that the last successful run recorded.</summary>
    private IEnumerable<ResticSnapshot> LegacySinceReplacement() =>
        _activeCopy is { StoredDataId: "" } copy && _succeededRuns[^1].LineageId != copy.LineageId
            ? LegacySnapshots.Where(s => IsFromOwnCluster(s) && s.Time > copy.Meta.CreatedAt)
            : [];

    private IEnumerable<ResticSnapshot> LegacyBetween(string? lastGoodId, DateTimeOffset end) => LegacySnapshots
        .SkipWhile(s => SnapshotNames.LineageIdOf(s) != lastGoodId).Skip(1).Where(s => s.Time < end);
}
