using Orchestrator.Control.Store;

namespace Orchestrator.Control.Backups;

/// <summary>
/// Keeps backups of an accidentally replaced volume, such as an empty one, from superseding its good backups. Pure.
/// </summary>
/// <remarks>
/// Each snapshot is tagged with the volume's data ID, which changes when the volume is replaced. Snapshots with a new
/// data ID are marked as replaced until a user accepts that data, with <c>--accept</c> or by restoring one of them.
/// Snapshots from before version 0.4 are untagged, so their status is inferred from past backup runs and from the
/// node's copy of the volume.
/// </remarks>
public sealed class SnapshotAcceptance
{
    private readonly BackupOwners _owners;
    private readonly Volume? _copy;
    private readonly BackupRun[] _succeededRuns;
    private readonly ImmutableArray<ResticSnapshot> _snapshots;
    private readonly HashSet<string> _replaced;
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
        _replaced =
        [
            .. snapshots.Where(s => SnapshotNames.ReplacedLineageIdOf(s) is not null).Concat(InferUntaggedReplaced())
                .Select(s => s.Id),
        ];
        MarkEmptied();
    }

    /// <summary>Marks each empty snapshot that follows one with files, until a user accepts the empty volume.</summary>
    private void MarkEmptied()
    {
        var (hadFiles, hasOwnSnapshots) = (false, _snapshots.Any(IsFromOwnCluster));
        // An acceptance by an unrelated cluster, such as a restore rehearsal, does not apply to this cluster's data.
        foreach (var snapshot in _snapshots.Where(s => !IsReplaced(s)))
        {
            if (!SnapshotNames.IsEmpty(snapshot))
                hadFiles = true;
            else if (SnapshotNames.IsAccepted(snapshot) && (IsFromOwnCluster(snapshot) || !hasOwnSnapshots))
                hadFiles = false;
            else if (hadFiles)
                _emptied.Add(snapshot.Id);
        }
    }

    /// <summary>The newest accepted snapshot. This cluster's take precedence over those of its ancestors.</summary>
    private ResticSnapshot? LastAccepted =>
        _snapshots.Where(s => !IsReplaced(s)).OrderBy(_owners.RankOf).LastOrDefault();

    public bool IsReplaced(ResticSnapshot snapshot) => _replaced.Contains(snapshot.Id);

    /// <summary>Whether the volume kept its data ID but lost all its files, and no user has accepted that.</summary>
    public bool IsEmptied(ResticSnapshot snapshot) => _emptied.Contains(snapshot.Id);

    /// <summary>Restoring a replaced snapshot accepts its data ID, unless it was taken just before a restore.</summary>
    public string LineageIdAfterRestoreOf(ResticSnapshot snapshot) => SnapshotNames.LineageIdOf(
        IsReplaced(snapshot) && !SnapshotNames.IsSafetySnapshot(snapshot) ? snapshot : LastAccepted ?? snapshot);

    /// <summary>The ID of the accepted data. If the copy has another data ID, the volume was replaced.</summary>
    public string AcceptedLineageId(Volume copy, BackupRepository repository)
    {
        var last = LastAccepted;
        if (last is not null && SnapshotNames.HasLineageId(last))
            return SnapshotNames.LineageIdOf(last);
        if (last is not null)
            return StillContainsDataOf(copy, last) ? copy.LineageId : SnapshotNames.LineageIdOf(last);
        // No snapshot is accepted. After a failover, a repository in a local folder lacks the earlier snapshots.
        return _snapshots.Select(SnapshotNames.ReplacedLineageIdOf).LastOrDefault(lineageId => lineageId is not null)
            ?? _succeededRuns.LastOrDefault(run => run.Settings.Repository.Location == repository.Location)?.LineageId
            ?? copy.LineageId;
    }

    /// <summary>Whether this cluster took it, or an ancestor: a cluster that this one was restored from.</summary>
    private bool IsFromOwnCluster(ResticSnapshot snapshot) => _owners.RankOf(snapshot) > 0;

    /// <summary>Whether the copy still contains the data of an untagged snapshot. The last successful run's data ID
    /// decides. Without such a run, the copy must not be newer than the snapshot.</summary>
    private bool StillContainsDataOf(Volume copy, ResticSnapshot untagged)
    {
        if (!IsFromOwnCluster(untagged)
            || _snapshots.Any(s => IsReplaced(s) && SnapshotNames.LineageIdOf(s) == copy.LineageId))
            return false;
        return _succeededRuns is [.., var run] ? run.LineageId == copy.LineageId : copy.Meta.CreatedAt <= untagged.Time;
    }

    private IEnumerable<ResticSnapshot> InferUntaggedReplaced()
    {
        var reported = Untagged.Where(WasReportedAsReplaced).ToList();
        return reported.Concat(reported.Count > 0 ? UntaggedSinceReplacement() : []).Concat(UntaggedAfterAccepted());
    }

    private IEnumerable<ResticSnapshot> Untagged => _snapshots.Where(s => !SnapshotNames.HasLineageId(s));

    private bool WasReportedAsReplaced(ResticSnapshot snapshot) => _succeededRuns.Any(run =>
        !run.IsRestore && SnapshotNames.BelongsTo(snapshot, run) && LegacyMessages.FoundReplacedVolume(run));

    /// <summary>If the volume still contains unaccepted data, returns every untagged snapshot since its creation. The
    /// runs that reported those snapshots as replaced may have been deleted from the history.</summary>
    private IEnumerable<ResticSnapshot> UntaggedSinceReplacement() =>
        _copy is { StoredDataId: "" } copy && _succeededRuns[^1].LineageId != copy.LineageId
            ? Untagged.Where(s => IsFromOwnCluster(s) && s.Time > copy.Meta.CreatedAt)
            : [];

    /// <summary>A snapshot's "replaces" tag, or a restored volume's data ID, identifies an accepted snapshot. Returns
    /// the untagged snapshots after the accepted one, up to the tagged snapshot or the restore.</summary>
    private IEnumerable<ResticSnapshot> UntaggedAfterAccepted() => _snapshots
        .DistinctBy(SnapshotNames.ReplacedLineageIdOf)
        .SelectMany(later => UntaggedBetween(SnapshotNames.ReplacedLineageIdOf(later), later.Time))
        .Concat(_copy is null ? [] : UntaggedBetween(_copy.LineageId, _copy.Meta.CreatedAt));

    /// <param name="lineageId">identifies the snapshot to start after: each untagged one has a unique data ID</param>
    private IEnumerable<ResticSnapshot> UntaggedBetween(string? lineageId, DateTimeOffset end) =>
        Untagged.SkipWhile(s => SnapshotNames.LineageIdOf(s) != lineageId).Skip(1).Where(s => s.Time < end);
}
