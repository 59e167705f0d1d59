namespace Orchestrator.Control.Backups;

/// <summary>Decides which backup snapshots expire. Sibling volumes are backed up together as a consistency group, so a
/// snapshot is kept as long as a sibling's snapshot from the same backup is kept. Pure.</summary>
/// <param name="rulesOf">returns a volume's retention rules; null if the volume has no backup policy</param>
internal sealed class SnapshotRetention(
    SnapshotHistory history, Func<string, BackupRetention?> rulesOf, DateTimeOffset now)
{
    /// <summary>Keeps a backup of damaged data from displacing the good snapshot of the same period at once.</summary>
    public static readonly TimeSpan MinAge = TimeSpan.FromHours(48);

    private readonly Dictionary<string, HashSet<string>> _keptIdsByVolume = new(StringComparer.Ordinal);

    /// <summary>The snapshots to delete, oldest first. Snapshots that another cluster took never expire.</summary>
    public IEnumerable<ResticSnapshot> Expired(string volume) => history.SnapshotsOf(volume).Where(snapshot =>
        history.Owners.IsOwn(snapshot) && !KeptIdsOf(volume).Contains(snapshot.Id)
        && !SnapshotNames.SiblingsOf(snapshot).Any(sibling => IsNeededBy(sibling, snapshot)));

    /// <summary>Like <c>restic forget</c>, keeps the newest snapshot of each of the last N non-empty periods.</summary>
    private static IEnumerable<ResticSnapshot> Retain(BackupRetention rules, IReadOnlyList<ResticSnapshot> newestFirst)
    {
        return rules.KeepsAll ? newestFirst :
        [
            .. newestFirst.Take(rules.Last),
            .. Periods(rules.Hourly, time => time.Ticks / TimeSpan.TicksPerHour),
            .. Periods(rules.Daily, time => time.Ticks / TimeSpan.TicksPerDay),
            .. Periods(rules.Weekly, time => time.Ticks / TimeSpan.TicksPerDay / 7), // tick 0 is on a Monday
            .. Periods(rules.Monthly, time => (time.Year * 12) + time.Month),
        ];

        IEnumerable<ResticSnapshot> Periods(int count, Func<DateTime, long> periodOf) =>
            newestFirst.DistinctBy(snapshot => periodOf(snapshot.Time.UtcDateTime)).Take(count);
    }

    private bool IsNeededBy(string sibling, ResticSnapshot snapshot)
    {
        if (rulesOf(sibling) is null)
            return false;
        // If the sibling's snapshots could not be listed, assume that it is needed.
        return history.ListingOf(sibling) is not { Result.Error: "" }
            || (history.SiblingSnapshotOf(snapshot, sibling) is { } match && KeptIdsOf(sibling).Contains(match.Id));
    }

    private HashSet<string> KeptIdsOf(string volume)
    {
        if (_keptIdsByVolume.TryGetValue(volume, out var kept))
            return kept;
        var rules = rulesOf(volume) ?? new BackupRetention();
        var newestFirst = history.SnapshotsOf(volume).Where(history.Owners.IsOwn).Reverse().ToList();
        // Snapshots of a failed backup or of lost data must not displace good ones, so the rules apply to both lists.
        var good = newestFirst.FindAll(snapshot => history.DefectOf(volume, snapshot) is null);
        // A volume gets a new lineage ID each time its data is replaced. Data that was written after the last good
        // snapshot may be valuable too, so keep the newest snapshot of each such lineage.
        var afterLastGood = newestFirst.TakeWhile(snapshot => snapshot.Id != good.FirstOrDefault()?.Id);
        var perLineage = afterLastGood.Where(SnapshotNames.HasLineageId).DistinctBy(SnapshotNames.LineageIdOf);
        // An emptied volume counts as data loss. Keep the snapshot that records the user's acceptance of that loss.
        var acceptedEmpty = newestFirst.TakeWhile(SnapshotNames.IsEmpty).Where(SnapshotNames.IsAccepted).Take(1);
        var recent = newestFirst.Where(snapshot => rules.HasPeriods && now - snapshot.Time < MinAge);
        ResticSnapshot[] snapshots =
            [.. Retain(rules, good), .. Retain(rules, newestFirst), .. perLineage, .. acceptedEmpty, .. recent];
        return _keptIdsByVolume[volume] = [.. snapshots.Select(item => item.Id)];
    }
}
