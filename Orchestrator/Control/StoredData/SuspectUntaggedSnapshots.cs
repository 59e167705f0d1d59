using Orchestrator.Control.Backups;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.StoredData;

/// <summary>Finds the suspect snapshots among the legacy ones, which are from before version 0.4. A snapshot is suspect
/// if it was taken after the volume had lost its data, as when a failover replaced the volume with an empty one. A
/// suspect snapshot is never restored by default.</summary>
/// <remarks>A lineage ID identifies a volume's data. Newer snapshots have it as a tag, and a suspect one also names the
/// good data in a <c>replaces=</c> tag. A legacy snapshot has neither tag, and its own ID serves as its lineage ID, so
/// four kinds of indirect evidence are used. In the examples, S1 and S2 are consecutive legacy snapshots.</remarks>
/// <param name="succeededRuns">oldest first; each has the lineage ID of the data that was good at its time</param>
/// <param name="activeCopy">the volume as its tasks mount it now; null if it is on no node, or on several</param>
internal sealed class SuspectUntaggedSnapshots(
    ImmutableArray<ResticSnapshot> oldestFirst, BackupRun[] succeededRuns, Volume? activeCopy, BackupOwners owners)
{
    private IEnumerable<ResticSnapshot> Legacy => oldestFirst.Where(s => !SnapshotNames.HasLineageId(s));

    public IEnumerable<ResticSnapshot> Find()
    {
        var warned = Legacy.Where(HasReplacementWarning).ToList();
        var ofWrongCopy = warned.Count > 0 ? OfWrongActiveCopy() : [];
        return warned.Concat(ofWrongCopy).Concat(AfterSnapshotNamedAsGood()).Concat(AfterRestoredSnapshot());
    }

    /// <summary>1. The backup that took the snapshot warned that the volume had been replaced.</summary>
    private bool HasReplacementWarning(ResticSnapshot snapshot) => succeededRuns.Any(run =>
        !run.IsRestore && SnapshotNames.BelongsTo(snapshot, run) && StoredMessages.FoundReplacedVolume(run));

    /// <summary>2. Some backup has warned, and the tasks still mount the copy that replaced the good data. All
    /// snapshots of that copy are then suspect, including those whose runs and warnings have been pruned.</summary>
    private IEnumerable<ResticSnapshot> OfWrongActiveCopy()
    {
        if (activeCopy is null)
            return [];
        // A copy that a move or a restore has created did not start empty. Such a copy stores an inherited lineage ID.
        var wasMovedOrRestored = activeCopy.StoredDataId.Length > 0;
        var hasGoodData = activeCopy.LineageId == succeededRuns[^1].LineageId;
        if (wasMovedOrRestored || hasGoodData)
            return [];
        // Only this cluster, or one from whose backup it was restored, can have taken snapshots of the copy.
        return Legacy.Where(s => owners.IsInAncestry(s) && s.Time > activeCopy.Meta.CreatedAt);
    }

    /// <summary>3. A snapshot after S2 has the tag <c>replaces=S1</c>, which names S1 as good. S2 is suspect.</summary>
    private IEnumerable<ResticSnapshot> AfterSnapshotNamedAsGood() => oldestFirst
        .Where(s => SnapshotNames.ReplacedLineageIdOf(s) is not null).DistinctBy(SnapshotNames.ReplacedLineageIdOf)
        .SelectMany(tagged => Between(SnapshotNames.ReplacedLineageIdOf(tagged)!, tagged.Time));

    /// <summary>4. After S2, a user restored S1, so the active copy's lineage ID is S1's ID. S2 is suspect.</summary>
    private IEnumerable<ResticSnapshot> AfterRestoredSnapshot() =>
        activeCopy is null ? [] : Between(activeCopy.LineageId, activeCopy.Meta.CreatedAt);

    /// <returns>the later legacy snapshots before the end time; empty if no legacy snapshot has this ID</returns>
    private IEnumerable<ResticSnapshot> Between(string lastGoodId, DateTimeOffset end) =>
        Legacy.SkipWhile(s => SnapshotNames.LineageIdOf(s) != lastGoodId).Skip(1).Where(s => s.Time < end);
}
