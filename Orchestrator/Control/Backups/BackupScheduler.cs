using Orchestrator.Control.Jobs;
using Orchestrator.Control.Networks;

namespace Orchestrator.Control.Backups;

/// <summary>Queues due backups, records overdue ones, and trims the history of runs, like a CronJob. Pure.</summary>
public static class BackupScheduler
{
    /// <summary>The finished runs that are kept for each volume, besides its last successful backup.</summary>
    public const int KeptRuns = 10;

    /// <summary>How long a client can read the result of a run whose volume has no scheduled backups.</summary>
    private static readonly TimeSpan UnscheduledRunLifetime = TimeSpan.FromMinutes(10);

    public static BackupRun NewRun(BackupPolicy policy, string volume, string id, DateTimeOffset now) => new()
    {
        Id = id, Meta = ObjectMeta.New(now), Namespace = policy.Namespace, Volume = volume, PhaseStartedAt = now,
        Settings = policy.Settings.WithCurrentCommands(), Replica = policy.Settings.DumpsOneReplica ? new() : null,
    };

    /// <summary>The first scheduled time for which no backup has been queued yet.</summary>
    public static DateTimeOffset? DueAt(BackupPolicy policy) =>
        JobSchedule.TryParse(policy.Schedule, policy.TimeZone, out var schedule, out _)
            ? schedule.NextAfter(policy.ScheduledUntil)
            : null;

    /// <returns>independent transactions</returns>
    public static IEnumerable<ImmutableArray<Change>> Decide(StateSnapshot state, DateTimeOffset now, Func<string> ids)
    {
        var catalog = new BackupCatalog(state);
        return catalog.Policies.Select(policy => Schedule(state, catalog, policy, now, ids))
            .Append([.. catalog.Runs.SelectMany(runs => ExpiredRuns(state, catalog, [.. runs], now))
                .Select(Change.Delete)])
            .Where(changes => !changes.IsEmpty);
    }

    /// <summary>
    /// Runs after the cluster state is restored. Drops unfinished runs, because repeating a volume restore would
    /// discard newer data. Skips missed backups, because the outdated data would become the newest snapshot.
    /// Begins the <see cref="ScheduleHold"/>.
    /// </summary>
    /// <param name="identity">random; distinguishes this cluster's snapshots from the original cluster's</param>
    public static IEnumerable<Change> AfterClusterRestore(StateSnapshot state, DateTimeOffset now, string identity) =>
    [
        Change.Update(state.Cluster! with
        {
            Restores = state.Cluster.Restores.Add(
                new() { Id = BackupOwners.RestorePrefix + identity, At = now, HoldsSchedules = true }),
            HadPlainOverlay = PlainOverlay.IsInUse(state), // a transaction changes the cluster's record only once
        }),
        .. state.All(StoredKinds.BackupRuns).Values.SelectMany(run => TemporaryServices.Remove(state, run)),
        .. state.All(StoredKinds.BackupRuns).Values.Where(run => !run.IsFinished).Select(Change.Delete),
        .. state.All(StoredKinds.BackupPolicies).Values.Select(
            policy => Change.Update(policy with { ScheduledUntil = now })),
    ];

    /// <summary>Queues a policy's due backups. Missed or held times cause only one backup.</summary>
    private static ImmutableArray<Change> Schedule(
        StateSnapshot state, BackupCatalog catalog, BackupPolicy policy, DateTimeOffset now, Func<string> ids)
    {
        ImmutableArray<string> overdue =
            [.. catalog.StatusOf(policy, now).Where(status => status.Overdue).Select(status => status.Volume)];
        if (JobSchedule.WasClockCorrected(policy.ScheduledUntil, now))
            return [Change.Update(policy with { ScheduledUntil = now })];
        var isDue = DueAt(policy) <= now && !ScheduleHold.IsActive(state);
        if (!isDue)
            return overdue.SequenceEqual(policy.Overdue) ? [] : [Change.Update(policy with { Overdue = overdue })];
        return
        [
            Change.Update(policy with { ScheduledUntil = now, Overdue = overdue }),
            .. catalog.VolumesOf(policy)
                .Where(volume => catalog.BackupsOf(policy.Namespace, volume).All(run => run.IsFinished))
                .Select(volume => Change.Create(NewRun(policy, volume, ids(), now))),
        ];
    }

    /// <param name="runs">all runs of one volume, oldest first</param>
    private static IEnumerable<BackupRun> ExpiredRuns(
        StateSnapshot state, BackupCatalog catalog, BackupRun[] runs, DateTimeOffset now)
    {
        var (ns, volume) = (runs[0].Namespace, runs[0].Volume);
        var hasPolicy = catalog.PolicyOf(ns, volume) is not null;
        var namesOneVolume = !runs[0].IsCluster && !BackupPolicy.IsTemplate(volume); // a template names all replicas
        var isRemoved = namesOneVolume && BackupCatalog.ActiveCopies(state, ns, volume).Length == 0;
        var isScheduled = hasPolicy && !isRemoved;
        // Keep the last backup even after the volume is removed, so that the next backup detects a recreated volume.
        var lastBackup = hasPolicy ? catalog.LastSuccessOf(ns, volume) : null;
        var newestFirst = runs.Where(run => run.IsFinished).Reverse();
        return newestFirst.Where((run, index) => run != lastBackup
            && (index >= KeptRuns || (!isScheduled && now - run.PhaseStartedAt > UnscheduledRunLifetime)));
    }
}
