using Orchestrator.Control.Store;

namespace Orchestrator.Control.Backups;

/// <summary>
/// Keeps backups of an accidentally replaced volume, such as an empty one, from superseding its good backups. Pure.
/// </summary>
/// <remarks>
/// Each snapshot is tagged with the volume's lineage ID, which changes when the volume is replaced. From then on,
/// backups produce suspect snapshots, whose <c>replaces=</c> tag holds the lineage ID of the good data. That ends when
/// a user accepts the new data, with <c>--accept</c> or by restoring a suspect snapshot. All other snapshots are good.
/// A legacy snapshot, from before 0.4, has neither tag. Its own ID is its lineage ID, and its status is inferred.
/// </remarks>
public sealed class SnapshotAcceptance
{
    private readonly BackupOwners _owners;
    private readonly Volume? _copy;
    private readonly BackupRun[] _succeededRuns;
    private readonly ImmutableArray<ResticSnapshot> _snapshots;
    private readonly HashSet<string> _suspect;
    private readonly HashSet<string> _emptied = [];

    /// <param name="snapshots">oldest first</param>
    public SnapshotAcceptance(
        StateSnapshot state, BackupCatalog catalog, string ns, string volume,
        ImmutableArray<ResticSnapshot> snapshots)
    {
        (_owners, _snapshots) = (new BackupOwners(state.Cluster!), snapshots);
        _copy = BackupCatalog.ActiveCopies(state, ns, volume) is [var copy] ? copy : null;
        _succeededRuns =
        [
            .. catalog.Runs[BackupPolicy.KeyOf(ns, volume)]
                .Where(run => run is { Phase: BackupPhase.Succeeded, LineageId.Length: > 0 })
                .OrderBy(run => run.PhaseStartedAt),
        ];
        var taggedSuspect = snapshots.Where(s => GoodLineageIdIn(s) is not null);
        _suspect = [.. taggedSuspect.Concat(InferSuspectLegacy()).Select(s => s.Id)];
        MarkEmptied();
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
                _emptied.Add(snapshot.Id);
        }
    }

    private IEnumerable<ResticSnapshot> GoodSnapshots => _snapshots.Where(s => !IsReplaced(s));

    /// <summary>This cluster's snapshots take precedence over its ancestors', which have a lower rank.</summary>
    private ResticSnapshot? LastGood => GoodSnapshots.OrderBy(_owners.RankOf).LastOrDefault();

    /// <summary>Whether the snapshot is suspect: it was taken after the volume was replaced.</summary>
    public bool IsReplaced(ResticSnapshot snapshot) => _suspect.Contains(snapshot.Id);

    /// <summary>Whether the volume kept its lineage ID but lost all its files, and no user has accepted that.</summary>
    public bool IsEmptied(ResticSnapshot snapshot) => _emptied.Contains(snapshot.Id);

    /// <summary>Restoring a suspect snapshot accepts its lineage ID, unless it is a pre-restore safety copy.</summary>
    public string LineageIdAfterRestoreOf(ResticSnapshot snapshot) => SnapshotNames.LineageIdOf(
        IsReplaced(snapshot) && !SnapshotNames.IsSafetySnapshot(snapshot) ? snapshot : LastGood ?? snapshot);

    /// <summary>The lineage ID of the good data. If the node's copy has another one, the volume was replaced.</summary>
    public string AcceptedLineageId(Volume copy, BackupRepository repository)
    {
        var last = LastGood;
        if (last is not null && SnapshotNames.HasLineageId(last))
            return SnapshotNames.LineageIdOf(last);
        if (last is not null)
            return StillContainsDataOf(copy, last) ? copy.LineageId : SnapshotNames.LineageIdOf(last);
        // There is no good snapshot. After a failover, a repository in a local folder lacks the earlier snapshots.
        return _snapshots.Select(GoodLineageIdIn).LastOrDefault(lineageId => lineageId is not null)
            ?? _succeededRuns.LastOrDefault(run => run.Settings.Repository.Location == repository.Location)?.LineageId
            ?? copy.LineageId;
    }

    /// <summary>Whether this cluster took it, or an ancestor: a cluster that this one was restored from.</summary>
    private bool IsFromOwnCluster(ResticSnapshot snapshot) => _owners.RankOf(snapshot) > 0; // 0 is an unrelated cluster

    private static string? GoodLineageIdIn(ResticSnapshot suspect) => SnapshotNames.ReplacedLineageIdOf(suspect);

    /// <summary>Whether the copy still contains the data of a legacy snapshot. The last successful run's lineage ID
    /// decides. Without such a run, the copy must not be newer than the snapshot.</summary>
    private bool StillContainsDataOf(Volume copy, ResticSnapshot legacy)
    {
        if (!IsFromOwnCluster(legacy)
            || _snapshots.Any(s => IsReplaced(s) && SnapshotNames.LineageIdOf(s) == copy.LineageId))
            return false;
        return _succeededRuns is [.., var run] ? run.LineageId == copy.LineageId : copy.Meta.CreatedAt <= legacy.Time;
    }

    private IEnumerable<ResticSnapshot> InferSuspectLegacy()
    {
        // 1. The backup run that took the snapshot warned that the volume was replaced.
        var reported = LegacySnapshots.Where(WasReportedAsReplaced).ToList();
        // 2. Other such runs may have been pruned from the history, so add all snapshots of the unaccepted copy.
        var ofUnacceptedCopy = reported.Count > 0 ? LegacyOfUnacceptedCopy() : [];
        // 3. A replaces= tag names the last good snapshot at its time, so the snapshots in between were not good.
        var skippedByTag = _snapshots.DistinctBy(GoodLineageIdIn)
            .SelectMany(tagged => LegacyBetween(GoodLineageIdIn(tagged), tagged.Time));
        // 4. Likewise, a restored copy's lineage ID names the last good snapshot at the time of the restore.
        var skippedByRestore = _copy is null ? [] : LegacyBetween(_copy.LineageId, _copy.Meta.CreatedAt);
        return reported.Concat(ofUnacceptedCopy).Concat(skippedByTag).Concat(skippedByRestore);
    }

    private IEnumerable<ResticSnapshot> LegacySnapshots => _snapshots.Where(s => !SnapshotNames.HasLineageId(s));

    private bool WasReportedAsReplaced(ResticSnapshot snapshot) => _succeededRuns.Any(run =>
        !run.IsRestore && SnapshotNames.BelongsTo(snapshot, run) && LegacyMessages.FoundReplacedVolume(run));

    /// <summary>A copy is unaccepted if it did not inherit a lineage ID (<c>StoredDataId</c>) from a move or a restore,
    /// and the last successful run recorded another lineage ID as the good one.</summary>
    private IEnumerable<ResticSnapshot> LegacyOfUnacceptedCopy() =>
        _copy is { StoredDataId: "" } copy && _succeededRuns[^1].LineageId != copy.LineageId
            ? LegacySnapshots.Where(s => IsFromOwnCluster(s) && s.Time > copy.Meta.CreatedAt)
            : [];

    private IEnumerable<ResticSnapshot> LegacyBetween(string? afterLineageId, DateTimeOffset end) => LegacySnapshots
        .SkipWhile(s => SnapshotNames.LineageIdOf(s) != afterLineageId).Skip(1).Where(s => s.Time < end);
}
