using Orchestrator.Control.Backups;

namespace Orchestrator.Manager.Problems;

/// <summary>Finds failed, overdue and incomplete backups, failed restores, and damaged repositories. Pure.</summary>
internal static class BackupProblems
{
    public const string Check = "backups";

    /// <summary>How long a failed restore is reported if it left the volume's data unchanged.</summary>
    private static readonly TimeSpan RestoreReportPeriod = TimeSpan.FromDays(1);

    public static IEnumerable<Problem> Of(StateSnapshot state, DateTimeOffset now)
    {
        var catalog = new BackupCatalog(state);
        var restoreProblems = catalog.Runs.Select(runs => OfRestore(catalog, [.. runs], now)).OfType<Problem>();
        var repositoryProblems = RepositoryChecks.All(state).Select(OfRepository).OfType<Problem>();
        return OfPolicies(state, catalog, now).Concat(restoreProblems).Concat(repositoryProblems)
            .Concat(PasswordProblems.Of(state));
    }

    /// <param name="runs">the backups and restores of one volume, oldest first</param>
    private static Problem? OfRestore(BackupCatalog catalog, BackupRun[] runs, DateTimeOffset now)
    {
        // A successful restore resolves earlier failures, as does a backup in which the user accepts the current data.
        var unresolved = runs.Reverse()
            .TakeWhile(run => !(run.Phase == BackupPhase.Succeeded && (run.IsRestore || run.AcceptsData)))
            .Where(run => run.IsFirstInGroup) // volumes that are restored together count once
            // Other failures in the preparation only reject the request, as for a mistyped repository.
            .Where(run => run.FailedIn > BackupPhase.Preparing || (run.IsRepositoryUnreadable
                && catalog.PolicyOf(run.Namespace, run.Volume)?.Settings.Repository.Location
                    == run.Settings.Repository.Location))
            .ToList();
        // A failed import into the running database has changed its data, so that problem does not expire.
        var partialImport = unresolved.Find(
            run => run is { Kind: RunKind.DumpInPlace, FailedIn: BackupPhase.Importing });
        var failed = partialImport ?? unresolved.Find(
            run => !run.IsCancelled && now - run.PhaseStartedAt < RestoreReportPeriod);
        if (failed is null)
            return null;
        var arguments = BackupCatalog.Arguments(failed.Namespace, failed.Volume);
        var sourceFlag = failed is { RestoresOwnSnapshot: true, Snapshot: { Length: > 0 } snapshot }
            ? $"--snapshot {snapshot[..Math.Min(8, snapshot.Length)]} "
            : BackupCatalog.SourceFlag(failed);
        var finding = new Finding(Severity.Warn, Check,
            $"the restore of {BackupCatalog.Describe(failed.Namespace, failed.Volume)} failed: {failed.Error}",
            partialImport is null ? "the backup may be unusable" : "the volume may have only a part of the dump",
            $"fix the cause, and run swarmnet volume restore {sourceFlag}{arguments}"
            + (partialImport is { Note.Length: > 0 } ? $"; or, {partialImport.Note}" : ""));
        var subject = $"restore/{Namespaces.Qualify(failed.Namespace, failed.Volume)}";
        return new Problem(ProblemKind.Backup, subject, finding)
        {
            Namespace = failed.Namespace, MayBeTransient = false, IsCritical = partialImport is not null,
            Volume = failed.Volume,
        };
    }

    private static Problem? OfRepository(UsedRepository repository)
    {
        if (repository.LastCheck is not { Error: { Length: > 0 } error })
            return null;
        var (policy, volume) = (repository.Policy, repository.Backups[0].Volume);
        var finding = new Finding(Severity.Warn, Check,
            $"the check of the backup repository {policy.Settings.Repository.Location} failed: {error}",
            "some of its snapshots may not be restorable",
            "run restic check --read-data on it and follow its advice, or give the policies a new repository; then "
            + $"run swarmnet volume backup {BackupCatalog.Arguments(policy.Namespace, volume)}");
        var subject = $"repository/{StableHash.Of($"{policy.Namespace} {repository.Target}"):x16}";
        return new Problem(ProblemKind.Backup, subject, finding)
        {
            Namespace = policy.IsCluster ? null : policy.Namespace, MayBeTransient = false, IsCritical = true,
            Volume = policy.IsCluster ? null : volume,
        };
    }

    private static IEnumerable<Problem> OfPolicies(StateSnapshot state, BackupCatalog catalog, DateTimeOffset now)
    {
        foreach (var policy in catalog.Policies)
            foreach (var status in catalog.StatusOf(policy, now))
            {
                if (status.Restore.Error is not null)
                    yield return OfRestoreTest(policy, status);
                if (FindingOf(policy, status) is not { } finding)
                    continue;
                var subject = policy.IsCluster ? "cluster" : Namespaces.Qualify(policy.Namespace, status.Volume);
                yield return new Problem(ProblemKind.Backup, subject, finding)
                {
                    Namespace = policy.IsCluster ? null : policy.Namespace, MayBeTransient = false,
                    Volume = policy.IsCluster ? null : status.Volume,
                    LostNode = policy.IsCluster ? null : LostNodeOf(state, policy.Namespace, status.Volume),
                };
            }
    }

    private static Problem OfRestoreTest(BackupPolicy policy, BackupStatus status)
    {
        var (ns, volume) = (policy.Namespace, status.Volume);
        var finding = new Finding(Severity.Error, Check,
            $"the dump of {BackupCatalog.Describe(ns, volume)} cannot be restored: {status.Restore.Error}",
            status.Restore.WorkedAt is { } time
                ? FormattableString.Invariant($"a restore last worked at {time.UtcDateTime:u}")
                : "no restore of this volume is known to have worked",
            "fix the cause in the database or its service, and run swarmnet volume backup "
            + $"{BackupCatalog.Arguments(ns, volume)}, which repeats the test");
        return new Problem(ProblemKind.Backup, $"restore-test/{Namespaces.Qualify(ns, volume)}", finding)
        {
            Namespace = ns, MayBeTransient = false, Volume = volume,
        };
    }

    private static NodeId? LostNodeOf(StateSnapshot state, string ns, string volume) =>
        BackupCatalog.ActiveCopies(state, ns, volume) is [var copy] && state.Node(copy.NodeId) is { IsReady: false }
            ? copy.NodeId
            : null;

    private static Finding? FindingOf(BackupPolicy policy, BackupStatus status)
    {
        var backup = $"the backup of {BackupCatalog.Describe(policy.Namespace, status.Volume)}";
        var command = $"swarmnet volume backup {BackupCatalog.Arguments(policy.Namespace, status.Volume)}";
        var condition = (status.Overdue, status.Error) switch
        {
            (true, null) => "is overdue",
            (true, { } error) => $"is overdue, and failed: {error}",
            (false, { } error) => $"failed: {error}",
            _ => null,
        };
        if (condition is null)
            return status.Warning is { } warning
                ? new(Severity.Warn, Check, $"{backup} had a warning: {warning}", "the newest snapshot may lack data",
                    $"see {command} --show")
                : null;
        var last = status.LastBackup is { } time
            ? FormattableString.Invariant($"the last good backup is from {time.UtcDateTime:u}")
            : "there is no good backup";
        return new(status.Overdue ? Severity.Error : Severity.Warn, Check, $"{backup} {condition}", last,
            $"see {command} --show, fix the cause, and run {command}");
    }
}
