namespace Orchestrator.Control.Backups;

/// <summary>Finds the snapshots that were taken after a volume was accidentally replaced, and so are suspect. This is
/// for legacy snapshots, from before version 0.4, which have no <c>replaces=</c> tag to say so.</summary>
/// <remarks>A lineage ID identifies a volume's data. A legacy snapshot's own ID serves as its lineage ID.</remarks>
/// <param name="activeCopy">the volume's only active instance; null if there is none, or several</param>
internal sealed class SuspectLegacySnapshots(
    ImmutableArray<ResticSnapshot> oldestFirst, BackupRun[] succeededRuns, Volume? activeCopy,
    Func<ResticSnapshot, bool> isFromOwnCluster)
{
    private IEnumerable<ResticSnapshot> Legacy => oldestFirst.Where(s => !SnapshotNames.HasLineageId(s));

    public IEnumerable<ResticSnapshot> Find()
    {
        var warned = Legacy.Where(HasReplacementWarning).ToList();
        // Old runs and their warnings get pruned, so one warning makes all snapshots since the replacement suspect.
        var sinceReplacement = warned.Count > 0 ? SinceReplacement() : [];
        // After the legacy snapshots S1 and S2, a tag replaces=S1 says that S1 was the last good one, so S2 is suspect.
        var skippedByTag = oldestFirst.DistinctBy(SnapshotNames.ReplacedLineageIdOf)
            .SelectMany(tagged => Between(SnapshotNames.ReplacedLineageIdOf(tagged), tagged.Time));
        // S2 is also suspect if a restore has given the active copy the lineage ID S1.
        var skippedByRestore = activeCopy is null ? [] : Between(activeCopy.LineageId, activeCopy.Meta.CreatedAt);
        return warned.Concat(sinceReplacement).Concat(skippedByTag).Concat(skippedByRestore);
    }

    private bool HasReplacementWarning(ResticSnapshot snapshot) => succeededRuns.Any(run =>
        !run.IsRestore && SnapshotNames.BelongsTo(snapshot, run) && LegacyMessages.FoundReplacedVolume(run));

    private IEnumerable<ResticSnapshot> SinceReplacement()
    {
        if (activeCopy is null)
            return [];
        var wasMovedOrRestored = activeCopy.StoredDataId.Length > 0; // an inherited lineage ID
        if (wasMovedOrRestored || activeCopy.LineageId == succeededRuns[^1].LineageId)
            return []; // the active copy holds the good data
        return Legacy.Where(s => isFromOwnCluster(s) && s.Time > activeCopy.Meta.CreatedAt);
    }

    private IEnumerable<ResticSnapshot> Between(string? lastGoodId, DateTimeOffset end) =>
        Legacy.SkipWhile(s => SnapshotNames.LineageIdOf(s) != lastGoodId).Skip(1).Where(s => s.Time < end);
}
