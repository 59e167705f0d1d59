using Orchestrator.Control.Store;

namespace Orchestrator.Control.Backups;

/// <summary>
/// Keeps backups of an accidentally replaced volume, such as an empty one, from superseding its good backups. A lineage
/// is the ID of a volume's data: it changes on replacement, and is a tag on each snapshot. Snapshots of a new lineage
/// count as "replaced" until a user accepts it, with <c>--accept</c> or by restoring one. Snapshots before version 0.4
/// lack the tag, so theirs is inferred from past backup runs and from the volume's record (its copy). Pure.
/// </summary>
public sealed class VolumeLineage
{
    private readonly BackupOwners _owners;
    private readonly Volume? _copy;
    private readonly BackupRun[] _succeededRuns;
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
        _succeededRuns =
        [
            .. catalog.Runs[BackupPolicy.KeyOf(ns, volume)]
                .Where(run => run is { Phase: BackupPhase.Succeeded, Lineage.Length: > 0 })
                .OrderBy(run => run.PhaseStartedAt),
        ];
        _replaced =
        [
            .. snapshots.Where(s => SnapshotNames.ReplacedLineageOf(s) is not null).Concat(UntaggedReplaced())
                .Select(s => s.Id),
        ];
        MarkEmptied();
    }

    /// <summary>Marks each empty snapshot that follows one with files, until a user accepts the empty volume.</summary>
    private void MarkEmptied()
    {
        var (hadFiles, hasRelated) = (false, _snapshots.Any(IsOwnOrAncestors));
        // An acceptance by an unrelated cluster, such as a restore rehearsal, does not apply to this cluster's data.
        foreach (var snapshot in _snapshots.Where(s => !IsReplaced(s)))
        {
            if (!SnapshotNames.IsEmpty(snapshot))
                hadFiles = true;
            else if (SnapshotNames.IsAccepted(snapshot) && (IsOwnOrAncestors(snapshot) || !hasRelated))
                hadFiles = false;
            else if (hadFiles)
                _emptied.Add(snapshot.Id);
        }
    }

    /// <summary>The newest, preferring this cluster's snapshots to those of the clusters before a restore.</summary>
    private ResticSnapshot? LastAccepted =>
        _snapshots.Where(s => !IsReplaced(s)).OrderBy(_owners.RankOf).LastOrDefault();

    public bool IsReplaced(ResticSnapshot snapshot) => _replaced.Contains(snapshot.Id);

    /// <summary>The volume kept its lineage but lost all its files, and no backup has accepted that.</summary>
    public bool IsEmptied(ResticSnapshot snapshot) => _emptied.Contains(snapshot.Id);

    /// <summary>A restore adopts a replaced snapshot's lineage, unless it was saved only to undo a restore.</summary>
    public string LineageAfterRestoreOf(ResticSnapshot snapshot) => SnapshotNames.LineageOf(
        IsReplaced(snapshot) && !SnapshotNames.IsSafetySnapshot(snapshot) ? snapshot : LastAccepted ?? snapshot);

    /// <summary>The lineage of the accepted data. If the copy has another one, the volume was replaced.</summary>
    public string AcceptedLineage(Volume copy, BackupRepository repository)
    {
        var last = LastAccepted;
        if (last is not null && SnapshotNames.HasLineage(last))
            return SnapshotNames.LineageOf(last);
        if (last is not null)
            return HasDataOfUntagged(copy, last) ? copy.Lineage : SnapshotNames.LineageOf(last);
        // No snapshot is accepted. After a failover, a repository in a local folder lacks the earlier snapshots.
        return _snapshots.Select(SnapshotNames.ReplacedLineageOf).LastOrDefault(lineage => lineage is not null)
            ?? _succeededRuns.LastOrDefault(run => run.Settings.Repository.Location == repository.Location)?.Lineage
            ?? copy.Lineage;
    }

    /// <summary>Taken by this cluster, or by one that it was restored from.</summary>
    private bool IsOwnOrAncestors(ResticSnapshot snapshot) => _owners.RankOf(snapshot) > 0;

    /// <summary>Whether the volume still has the data of this snapshot, judged by the last run, else by age.</summary>
    private bool HasDataOfUntagged(Volume copy, ResticSnapshot untagged)
    {
        if (!IsOwnOrAncestors(untagged)
            || _snapshots.Any(s => IsReplaced(s) && SnapshotNames.LineageOf(s) == copy.Lineage))
            return false;
        return _succeededRuns is [.., var run] ? run.Lineage == copy.Lineage : copy.Meta.CreatedAt <= untagged.Time;
    }

    private IEnumerable<ResticSnapshot> UntaggedReplaced()
    {
        var warned = Untagged.Where(WasReportedAsReplaced).ToList();
        return warned.Concat(warned.Count > 0 ? TakenOfReplacement() : []).Concat(TakenAfterLastAccepted());
    }

    private IEnumerable<ResticSnapshot> Untagged => _snapshots.Where(s => !SnapshotNames.HasLineage(s));

    private bool WasReportedAsReplaced(ResticSnapshot snapshot) => _succeededRuns.Any(run =>
        !run.IsRestore && SnapshotNames.BelongsTo(snapshot, run) && ReleasedTexts.FoundReplacedVolume(run));

    /// <summary>Old runs are pruned, so if the volume is still the replacement, all its snapshots count.</summary>
    private IEnumerable<ResticSnapshot> TakenOfReplacement() =>
        _copy is { Origin: "" } copy && _succeededRuns[^1].Lineage != copy.Lineage
            ? Untagged.Where(s => IsOwnOrAncestors(s) && s.Time > copy.Meta.CreatedAt)
            : [];

    /// <summary>A later backup's tag, or a restored volume, names the last accepted snapshot before it.</summary>
    private IEnumerable<ResticSnapshot> TakenAfterLastAccepted() => _snapshots
        .DistinctBy(SnapshotNames.ReplacedLineageOf)
        .SelectMany(later => UntaggedBetween(SnapshotNames.ReplacedLineageOf(later), later.Time))
        .Concat(_copy is null ? [] : UntaggedBetween(_copy.Lineage, _copy.Meta.CreatedAt));

    /// <param name="lineage">identifies the first snapshot: each untagged one has a lineage of its own</param>
    private IEnumerable<ResticSnapshot> UntaggedBetween(string? lineage, DateTimeOffset end) =>
        Untagged.SkipWhile(s => SnapshotNames.LineageOf(s) != lineage).Skip(1).Where(s => s.Time < end);
}
