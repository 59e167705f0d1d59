using Orchestrator.Control.Store;

namespace Orchestrator.Control.Backups;

/// <summary>
/// Distinguishes the snapshots of a volume's accepted data from those taken after the volume was replaced, possibly by
/// an empty one. A user accepts a replacement with <c>--accept</c>, or by restoring it. A lineage is an ID of the data
/// that changes on replacement. Snapshot tags record it. Backup runs and the volume's record (its copy) are evidence
/// only without tags, as before version 0.4. Related snapshots are of this cluster or one it was restored from. Pure.
/// </summary>
public sealed class VolumeLineage
{
    private readonly BackupOwners _owners;
    private readonly Volume? _copy;
    private readonly BackupRun[] _succeeded;
    private readonly ImmutableArray<ResticSnapshot> _snapshots;
    private readonly HashSet<string> _replaced;
    private readonly HashSet<string> _emptied = [];

    /// <param name="snapshots">oldest first</param>
    public VolumeLineage(
        StateSnapshot state, BackupCatalog catalog, string ns, string volume,
        ImmutableArray<ResticSnapshot> snapshots)
    {
        (_owners, _snapshots) = (new BackupOwners(state.Cluster!), snapshots);
        _copy = BackupCatalog.ActiveCopies(state, ns, volume) is [var copy] ? copy : null;
        _succeeded =
        [
            .. catalog.Runs[BackupPolicy.KeyOf(ns, volume)]
                .Where(run => run is { Phase: BackupPhase.Succeeded, Lineage.Length: > 0 })
                .OrderBy(run => run.PhaseStartedAt),
        ];
        _replaced =
        [
            .. snapshots.Where(s => SnapshotNames.ReplacedLineageOf(s) is not null).Concat(ReplacedWithoutTags())
                .Select(s => s.Id),
        ];
        MarkEmptied();
    }

    /// <summary>Marks each empty snapshot that follows one with files, until a user accepts the empty volume.</summary>
    private void MarkEmptied()
    {
        var (hadFiles, hasRelated) = (false, _snapshots.Any(IsRelated));
        // An acceptance by an unrelated cluster, such as a restore rehearsal, does not apply to this cluster's data.
        foreach (var snapshot in _snapshots.Where(s => !IsReplaced(s)))
        {
            if (!SnapshotNames.IsEmpty(snapshot))
                hadFiles = true;
            else if (SnapshotNames.IsAccepted(snapshot) && (IsRelated(snapshot) || !hasRelated))
                hadFiles = false;
            else if (hadFiles)
                _emptied.Add(snapshot.Id);
        }
    }

    private ResticSnapshot? LastAccepted =>
        _snapshots.Where(s => !IsReplaced(s)).OrderBy(_owners.RankOf).LastOrDefault();

    public bool IsReplaced(ResticSnapshot snapshot) => _replaced.Contains(snapshot.Id);

    /// <summary>The volume kept its lineage but lost all its files, and no backup has accepted that.</summary>
    public bool IsEmptied(ResticSnapshot snapshot) => _emptied.Contains(snapshot.Id);

    /// <summary>The lineage that a volume has once the snapshot is restored into it.</summary>
    public string AfterRestoreOf(ResticSnapshot snapshot) => SnapshotNames.LineageOf(
        IsReplaced(snapshot) && !SnapshotNames.IsUndo(snapshot) ? snapshot : LastAccepted ?? snapshot);

    /// <summary>The lineage of the accepted data. If the copy has another one, the volume was replaced.</summary>
    public string Accepted(Volume copy, BackupRepository repository)
    {
        var last = LastAccepted;
        if (last is not null && SnapshotNames.HasLineage(last))
            return SnapshotNames.LineageOf(last);
        if (last is not null)
            return Continues(copy, last) ? copy.Lineage : SnapshotNames.LineageOf(last);
        // After a failover, a folder repository is the new node's own, and lacks the earlier snapshots.
        return _snapshots.Select(SnapshotNames.ReplacedLineageOf).LastOrDefault(lineage => lineage is not null)
            ?? _succeeded.LastOrDefault(run => run.Settings.Repository.Location == repository.Location)?.Lineage
            ?? copy.Lineage;
    }

    private bool IsRelated(ResticSnapshot snapshot) => _owners.RankOf(snapshot) > 0;

    /// <summary>Whether the copy still has the data of a snapshot without a lineage tag.</summary>
    private bool Continues(Volume copy, ResticSnapshot untagged)
    {
        if (!IsRelated(untagged) || _snapshots.Any(s => IsReplaced(s) && SnapshotNames.LineageOf(s) == copy.Lineage))
            return false;
        return _succeeded is [.., var run] ? run.Lineage == copy.Lineage : copy.Meta.CreatedAt <= untagged.Time;
    }

    private IEnumerable<ResticSnapshot> ReplacedWithoutTags()
    {
        var untagged = _snapshots.Where(s => !SnapshotNames.HasLineage(s)).ToList();
        var warned = untagged.FindAll(s => _succeeded.Any(run => !run.IsRestore && SnapshotNames.BelongsTo(s, run)
            && ReleasedTexts.FoundReplacedVolume(run)));
        List<ResticSnapshot> found = [.. warned];
        // The runs cover only the newest snapshots of the replacement.
        if (warned.Count > 0 && _copy is { Origin: "" } && _succeeded[^1].Lineage != _copy.Lineage)
            found.AddRange(untagged.Where(s => IsRelated(s) && s.Time > _copy.Meta.CreatedAt));
        // A later backup or restore has named the last accepted snapshot, which outlasts the runs.
        foreach (var later in _snapshots.DistinctBy(SnapshotNames.ReplacedLineageOf))
            found.AddRange(Between(SnapshotNames.ReplacedLineageOf(later), later.Time));
        return _copy is null ? found : found.Concat(Between(_copy.Lineage, _copy.Meta.CreatedAt));

        IEnumerable<ResticSnapshot> Between(string? lineage, DateTimeOffset end) =>
            untagged.SkipWhile(s => SnapshotNames.LineageOf(s) != lineage).Skip(1).Where(s => s.Time < end);
    }
}
