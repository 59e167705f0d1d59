namespace Orchestrator.Control.Backups;

/// <summary>Finds the suspect snapshots among the legacy ones, which are from before version 0.4. A snapshot is suspect
/// if it was taken after the volume had lost its data, as when a failover replaced it with an empty one.</summary>
/// <remarks>A lineage ID identifies a volume's data. Newer snapshots have it as a tag, and a suspect one also names the
/// good data in a <c>replaces=</c> tag. A legacy snapshot has neither tag, and its own ID serves as its lineage ID, so
/// four kinds of indirect evidence are used. In the examples, S1 and S2 are consecutive legacy snapshots.</remarks>
/// <param name="succeededRuns">oldest first; each has the lineage ID of the data that was good at its time</param>
/// <param name="activeCopy">the volume as its tasks mount it now; null if it is on no node, or on several</param>
internal sealed class SuspectLegacySnapshots(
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
        !run.IsRestore && SnapshotNames.BelongsTo(snapshot, run) && LegacyMessages.FoundReplacedVolume(run));

    /// <summary>2. Some backup has warned, and the tasks still mount the copy that replaced the good data. All
    /// snapshots of that copy are then suspect, including those whose runs and warnings have been pruned.</summary>
    private IEnumerable<ResticSnapshot> OfWrongActiveCopy()
    {
        if (activeCopy is null)
            return [];
        var wasMovedOrRestored = activeCopy.StoredDataId.Length > 0; // the lineage ID that it got from earlier data
        var hasGoodData = activeCopy.LineageId == succeededRuns[^1].LineageId;
        if (wasMovedOrRestored || hasGoodData)
            return [];
        // Only this cluster, or one from whose backup it was restored, can have taken snapshots of the copy.
        return Legacy.Where(s => owners.IsInAncestry(s) && s.Time > activeCopy.Meta.CreatedAt);
    }

    /// <summary>3. A snapshot after S2 has the tag <c>replaces=S1</c>. So S1 is the last good one, not S2.</summary>
    private IEnumerable<ResticSnapshot> AfterSnapshotNamedAsGood() => oldestFirst
        .Where(s => SnapshotNames.ReplacedLineageIdOf(s) is not null).DistinctBy(SnapshotNames.ReplacedLineageIdOf)
        .SelectMany(tagged => Between(SnapshotNames.ReplacedLineageIdOf(tagged)!, tagged.Time));

    /// <summary>4. A restore after S2 gave the active copy the lineage ID S1. So S1 is the last good one.</summary>
    private IEnumerable<ResticSnapshot> AfterRestoredSnapshot() =>
        activeCopy is null ? [] : Between(activeCopy.LineageId, activeCopy.Meta.CreatedAt);

    /// <returns>the legacy snapshots after the given one and before the time; none if it is no legacy one</returns>
    private IEnumerable<ResticSnapshot> Between(string lastGoodId, DateTimeOffset end) =>
        Legacy.SkipWhile(s => SnapshotNames.LineageIdOf(s) != lastGoodId).Skip(1).Where(s => s.Time < end);
}
