namespace Orchestrator.Control.Backups;

/// <summary>A restic repository in use. <c>Target</c> is its location, plus the node for a local folder.</summary>
/// <param name="Policy">the policy of its newest backup</param>
/// <param name="Backups">each volume's last successful backup, newest first</param>
/// <param name="LastCheck">null if it was never checked</param>
public sealed record UsedRepository(string Target, BackupPolicy Policy, BackupRun[] Backups, RepositoryCheck? LastCheck)
{
    /// <summary>Selects the part of the data to read next. A failed check is repeated on the same part.</summary>
    public int NextRound => LastCheck is null ? 0 : LastCheck.Round + (LastCheck.Error.Length == 0 ? 1 : 0);
}

/// <summary>Decides in which repository to run <c>restic check</c>, and which part of its data to read. Pure.</summary>
public static class RepositoryChecks
{
    public static readonly TimeSpan Interval = TimeSpan.FromDays(1);

    /// <summary>Each check reads one part of the data, so every byte is read within this many checks.
    /// restic divides the whole history, so small volumes do not justify fewer parts.</summary>
    private const int Parts = 28;

    /// <summary>Groups each volume's last successful backup by repository, if its policy still points there.</summary>
    public static IEnumerable<UsedRepository> All(StateSnapshot state)
    {
        var catalog = new BackupCatalog(state);
        var checks = catalog.Policies.SelectMany(policy => policy.Checks, (policy, check) => (policy.Namespace, check))
            .ToLookup(item => (item.Namespace, item.check.Target), item => item.check);
        return from runs in catalog.Runs
               let run = runs.LastOrDefault(item => item is { IsRestore: false, Phase: BackupPhase.Succeeded })
               let policy = run is null ? null : catalog.PolicyOf(run.Namespace, run.Volume)
               where policy is not null && policy.Settings.Repository.Location == run.Settings.Repository.Location
               orderby run.PhaseStartedAt descending
               group (policy, run) by (policy.Namespace, Target: TargetOf(run)) into backups
               select new UsedRepository(
                   backups.Key.Target, backups.First().policy, [.. backups.Select(item => item.run)],
                   checks[backups.Key].MaxBy(check => check.At));
    }

    /// <summary>A check is due daily, after a manual backup, and after any backup if the last check failed.</summary>
    /// <param name="leader">the node that runs restic for backups of the cluster state</param>
    public static IEnumerable<UsedRepository> Due(StateSnapshot state, NodeId leader, DateTimeOffset now)
    {
        var busy = state.All(StoredKinds.BackupRuns).Values // the locations with a backup or restore in progress
            .Where(run => !run.IsFinished && run.Phase != BackupPhase.Queued)
            .Select(run => run.Settings.Repository.Location).ToHashSet();
        return All(state).Where(repository => IsDue(repository) && CanNodeCheck(repository)
            && !busy.Contains(repository.Policy.Settings.Repository.Location));

        bool CanNodeCheck(UsedRepository repository) =>
            state.Node(repository.Backups[0].NodeId ?? leader) is { IsReady: true, IsOutdated: false };

        bool IsDue(UsedRepository repository) => repository.LastCheck is not { } last
            || (now - last.At).Duration() >= Interval
            || repository.Backups.Any(run => run.PhaseStartedAt > last.At && run.PhaseStartedAt <= now
                && (run.IsManual || last.Error.Length > 0));
    }

    /// <summary>A failed check is repeated on its part, or on all data if that part is unknown.</summary>
    /// <returns><c>n/t</c> for restic's <c>--read-data-subset</c></returns>
    public static string SubsetOf(UsedRepository repository) => repository.LastCheck switch
    {
        { Error.Length: > 0 } failed => failed.Subset.Length > 0 ? failed.Subset : "1/1",
        _ => FormattableString.Invariant($"{(repository.NextRound % Parts) + 1}/{Parts}"),
    };

    /// <summary>Stores the result in the policy, and drops the results of repositories no longer in use.</summary>
    /// <returns>nothing if the policy is gone</returns>
    public static ImmutableArray<Change> Record(StateSnapshot state, UsedRepository repository, RepositoryCheck check)
    {
        if (state.All(StoredKinds.BackupPolicies).GetValueOrDefault(repository.Policy.Key) is not { } policy)
            return [];
        var otherTargets = All(state).Select(used => used.Target).Where(target => target != check.Target).ToHashSet();
        var kept = policy.Checks.Where(earlier => otherTargets.Contains(earlier.Target));
        return [Change.Update(policy with { Checks = [.. kept, check with { Subset = SubsetOf(repository) }] })];
    }

    /// <summary>A local folder is a separate repository on each node, so its target includes the node ID.</summary>
    private static string TargetOf(BackupRun run) =>
        run is { Settings.Repository.IsFolder: true, IsOnNetworkStorage: false }
            ? $"{run.Settings.Repository.Location} {run.NodeId?.Value}"
            : run.Settings.Repository.Location;
}
