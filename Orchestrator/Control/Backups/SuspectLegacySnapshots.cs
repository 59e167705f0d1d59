namespace Orchestrator.Control.Backups;

/// <summary>Finds the suspect snapshots among the legacy ones, which are from before version 0.4. A snapshot is suspect
/// if it was taken after the volume had lost its data, as when a failover replaced it with an empty one.</summary>
/// <remarks>A lineage ID identifies a volume's data. Newer snapshots have it as a tag, and a suspect one also names the
/// good data in a <c>replaces=</c> tag. A legacy snapshot has neither tag, and its own ID serves as its lineage ID. In
/// the examples, S1 and S2 are consecutive legacy snapshots.</remarks>
/// <param name="succeededRuns">oldest first; each has the lineage ID of the data that was good at its time</param>
/// <param name="activeCopy">the volume as its tasks mount it now; null if it is on no node, or on several</param>
internal sealed class SuspectLegacySnapshots(
    ImmutableArray<ResticSnapshot> oldestFirst, BackupRun[] succeededRuns, Volume? activeCopy, BackupOwners owners)
{
    private IEnumerable<ResticSnapshot> Legacy => oldestFirst.Where(s => !SnapshotNames.HasLineageId(s));

    public IEnumerable<ResticSnapshot> Find()
    {
        var warned = Legacy.Where(HasReplacementWarning).ToList();
        // Old runs and their warnings get pruned, so one warning makes all snapshots of the replacement suspect.
        var ofReplacement = warned.Count > 0 ? SnapshotsOfReplacement() : [];
        return warned.Concat(ofReplacement).Concat(SkippedByTags()).Concat(SkippedByRestore());
    }

    private bool HasReplacementWarning(ResticSnapshot snapshot) => succeededRuns.Any(run =>
        !run.IsRestore && SnapshotNames.BelongsTo(snapshot, run) && LegacyMessages.FoundReplacedVolume(run));

    /// <summary>The snapshots of the active copy, if that copy is the one that replaced the good data.</summary>
    private IEnumerable<ResticSnapshot> SnapshotsOfReplacement()
    {
        if (activeCopy is null)
            return [];
        var wasMovedOrRestored = activeCopy.StoredDataId.Length > 0; // it has inherited its lineage ID
        var hasGoodData = activeCopy.LineageId == succeededRuns[^1].LineageId;
        if (wasMovedOrRestored || hasGoodData)
            return [];
        return Legacy.Where(s => owners.IsInAncestry(s) && s.Time > activeCopy.Meta.CreatedAt);
    }

    /// <summary>A later snapshot's tag <c>replaces=S1</c> says that S1 is the last good one: S2 is suspect.</summary>
    private IEnumerable<ResticSnapshot> SkippedByTags() => oldestFirst
        .Where(s => SnapshotNames.ReplacedLineageIdOf(s) is not null).DistinctBy(SnapshotNames.ReplacedLineageIdOf)
        .SelectMany(tagged => Between(SnapshotNames.ReplacedLineageIdOf(tagged)!, tagged.Time));

    /// <summary>A restore has given the active copy the lineage ID S1 although S2 existed, so S2 is suspect.</summary>
    private IEnumerable<ResticSnapshot> SkippedByRestore() =>
        activeCopy is null ? [] : Between(activeCopy.LineageId, activeCopy.Meta.CreatedAt);

    /// <returns>empty unless the ID is that of a legacy snapshot</returns>
    private IEnumerable<ResticSnapshot> Between(string lastGoodId, DateTimeOffset end) =>
        Legacy.SkipWhile(s => SnapshotNames.LineageIdOf(s) != lastGoodId).Skip(1).Where(s => s.Time < end);
}
