namespace Orchestrator.Control.Backups.RestoreTests;

/// <summary>Decides when a dump is loaded into a temporary container, to prove that it can be restored. Pure.</summary>
public static class RestoreTestSchedule
{
    public static readonly TimeSpan Interval = TimeSpan.FromDays(7);

    /// <summary>An attempt may use up all spare disk space before it is postponed, so retries become rare.</summary>
    private static readonly Backoff Retry = new(TimeSpan.FromMinutes(1), TimeSpan.FromDays(1), Jitter: 0);

    /// <returns>the due dump that has waited longest; null if none may be tested now</returns>
    public static TestedDump? Next(StateSnapshot state, DateTimeOffset now)
    {
        var catalog = new BackupCatalog(state);
        if (IsRestoring(state) || RestoreTestRecords.Running(state).Any())
            return null;
        return catalog.Policies.Where(TestedDump.IsTested)
            .SelectMany(catalog.VolumesOf, (policy, volume) => TestedDump.Find(state, catalog, policy, volume))
            .OfType<TestedDump>().Where(dump => IsDue(dump, now) && !MustAwaitBackups(state, dump))
            .MinBy(dump => dump.Record.AttemptedAt);
    }

    /// <summary>A user's restore may need the test's resources, and a result for old settings would mislead.</summary>
    public static bool MustCancel(StateSnapshot state, TestedDump running)
    {
        var policy = state.All(StoredKinds.BackupPolicies).GetValueOrDefault(running.Policy.Key);
        if (policy is null || !TestedDump.IsTested(policy) || IsRestoring(state)
            || state.Service(running.Source.ServiceId) is null)
            return true;
        // A task that is being replaced says nothing about the settings yet.
        var current = TestedDump.Find(state, new BackupCatalog(state), policy, running.Backup.Volume);
        return (current ?? running with { Policy = policy }).Subject != running.Subject;
    }

    /// <summary>Whether a test is reading the repository. Pruning would move its data.</summary>
    public static bool IsReading(StateSnapshot state, BackupRepository repository) => RestoreTestRecords.Running(state)
        .Any(running => running.Policy.Settings.Repository.Location == repository.Location);

    private static bool IsDue(TestedDump dump, DateTimeOffset now)
    {
        var (last, dumpedAt) = (dump.Record, dump.Backup.PhaseStartedAt);
        if (last.Postponements > 0)
            return (now - last.AttemptedAt).Duration() >= Retry.Delay(last.Postponements, 0)
                || (dump.Backup.IsManual && dumpedAt > last.AttemptedAt);
        if (last.TestedAt is not { } testedAt || last.Subject != dump.Subject
            || (now - testedAt).Duration() >= Interval)
            return true;
        if (last is { Error: "", Obstacle: "" })
            return false;
        // The user may have repaired the service or the data. Only a failure is worth a test of every new dump.
        return last.Revision != dump.Revision
            || (dumpedAt > testedAt && dumpedAt <= now && (dump.Backup.IsManual || last.Obstacle.Length == 0));
    }

    private static bool IsRestoring(StateSnapshot state) =>
        state.All(StoredKinds.BackupRuns).Values.Any(run => run is { IsRestore: true, IsFinished: false });

    /// <summary>A failed test is repeated after each backup. It must not keep the backups that were queued with that
    /// one from ever pruning.</summary>
    private static bool MustAwaitBackups(StateSnapshot state, TestedDump dump) =>
        state.All(StoredKinds.BackupRuns).Values.Where(run => RunQueue.SharesRepository(run, dump.Backup)).Any(
            run => run.Phase == BackupPhase.Pruning
                || (!run.IsFinished && dump.Record.Error.Length > 0
                    && run.Meta.CreatedAt <= dump.Backup.PhaseStartedAt));
}
