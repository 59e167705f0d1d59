using Orchestrator.Control.Store;

namespace Orchestrator.Control.Backups;

/// <summary>
/// Keeps backups of an accidentally replaced volume, such as an empty one, from superseding its good backups. Pure.
/// </summary>
/// <remarks>
/// A lineage is the ID of a volume's data. It changes when the volume is replaced, and each snapshot has it as a tag.
/// Snapshots of a new lineage are marked as replaced until a user accepts it, with <c>--accept</c> or by restoring one.
/// Snapshots from before version 0.4 are untagged. Their status is inferred from past backup runs and from the copy,
/// which is the record of the volume on its node.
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
                .Where(run => run is { Phase: BackupPhase.Succeeded, DataId.Length: > 0 })
                .OrderBy(run => run.PhaseStartedAt),
        ];
        _replaced =
        [
            .. snapshots.Where(s => SnapshotNames.ReplacedDataIdOf(s) is not null).Concat(InferUntaggedReplaced())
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

    /// <summary>The volume kept its lineage but lost all its files, and no backup has accepted that.</summary>
    public bool IsEmptied(ResticSnapshot snapshot) => _emptied.Contains(snapshot.Id);

    /// <summary>Restoring a replaced snapshot accepts its lineage, unless it is a safety snapshot for undo.</summary>
    public string DataIdAfterRestoreOf(ResticSnapshot snapshot) => SnapshotNames.DataIdOf(
        IsReplaced(snapshot) && !SnapshotNames.IsSafetySnapshot(snapshot) ? snapshot : LastAccepted ?? snapshot);

    /// <summary>The lineage of the accepted data. If the copy has another one, the volume was replaced.</summary>
    public string AcceptedDataId(Volume copy, BackupRepository repository)
    {
        var last = LastAccepted;
        if (last is not null && SnapshotNames.HasDataId(last))
            return SnapshotNames.DataIdOf(last);
        if (last is not null)
            return HasDataOfUntagged(copy, last) ? copy.DataId : SnapshotNames.DataIdOf(last);
        // No snapshot is accepted. After a failover, a repository in a local folder lacks the earlier snapshots.
        return _snapshots.Select(SnapshotNames.ReplacedDataIdOf).LastOrDefault(lineage => lineage is not null)
            ?? _succeededRuns.LastOrDefault(run => run.Settings.Repository.Location == repository.Location)?.DataId
            ?? copy.DataId;
    }

    /// <summary>Whether this cluster took it, or an ancestor: a cluster that this one was restored from.</summary>
    private bool IsFromOwnCluster(ResticSnapshot snapshot) => _owners.RankOf(snapshot) > 0;

    /// <summary>Whether the volume was not replaced since the snapshot. The lineage of the last successful run decides.
    /// Without such a run, the copy must not be newer than the snapshot.</summary>
    private bool HasDataOfUntagged(Volume copy, ResticSnapshot untagged)
    {
        if (!IsFromOwnCluster(untagged)
            || _snapshots.Any(s => IsReplaced(s) && SnapshotNames.DataIdOf(s) == copy.DataId))
            return false;
        return _succeededRuns is [.., var run] ? run.DataId == copy.DataId : copy.Meta.CreatedAt <= untagged.Time;
    }

    private IEnumerable<ResticSnapshot> InferUntaggedReplaced()
    {
        var reported = Untagged.Where(WasReportedAsReplaced).ToList();
        return reported.Concat(reported.Count > 0 ? UntaggedOfReplacement() : []).Concat(UntaggedAfterAccepted());
    }

    private IEnumerable<ResticSnapshot> Untagged => _snapshots.Where(s => !SnapshotNames.HasDataId(s));

    private bool WasReportedAsReplaced(ResticSnapshot snapshot) => _succeededRuns.Any(run =>
        !run.IsRestore && SnapshotNames.BelongsTo(snapshot, run) && ReleasedTexts.FoundReplacedVolume(run));

    /// <summary>If the volume still holds the replacement data, every untagged snapshot since its creation is marked.
    /// The runs that reported those snapshots may have been pruned.</summary>
    private IEnumerable<ResticSnapshot> UntaggedOfReplacement() =>
        _copy is { Origin: "" } copy && _succeededRuns[^1].DataId != copy.DataId
            ? Untagged.Where(s => IsFromOwnCluster(s) && s.Time > copy.Meta.CreatedAt)
            : [];

    /// <summary>A snapshot's "replaces" tag, or a restored volume's lineage, identifies an accepted snapshot. The
    /// untagged snapshots between that one and the tagged snapshot or the restore are marked as replaced.</summary>
    private IEnumerable<ResticSnapshot> UntaggedAfterAccepted() => _snapshots
        .DistinctBy(SnapshotNames.ReplacedDataIdOf)
        .SelectMany(later => UntaggedBetween(SnapshotNames.ReplacedDataIdOf(later), later.Time))
        .Concat(_copy is null ? [] : UntaggedBetween(_copy.DataId, _copy.Meta.CreatedAt));

    /// <param name="lineage">identifies the snapshot to start after: each untagged one has a unique lineage</param>
    private IEnumerable<ResticSnapshot> UntaggedBetween(string? lineage, DateTimeOffset end) =>
        Untagged.SkipWhile(s => SnapshotNames.DataIdOf(s) != lineage).Skip(1).Where(s => s.Time < end);
}
