using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Problems;

/// <summary>Backups that have failed, are overdue or had a warning. Pure.</summary>
internal static class BackupProblems
{
    public const string Check = "backups";

    public static IEnumerable<Problem> Of(StateSnapshot state, DateTimeOffset now)
    {
        var catalog = new BackupCatalog(state);
        foreach (var policy in catalog.Policies)
            foreach (var status in catalog.StatusOf(policy, now))
            {
                if (FindingOf(policy, status) is not { } finding)
                    continue;
                var subject = policy.IsCluster ? "cluster" : Namespaces.Qualify(policy.Namespace, status.Volume);
                yield return new Problem(ProblemKind.Backup, subject, finding)
                {
                    Namespace = policy.IsCluster ? null : policy.Namespace, MayBeTransient = false,
                };
            }
    }

    private static Finding? FindingOf(BackupPolicy policy, BackupStatus status)
    {
        var backup = $"the backup of {BackupCatalog.Describe(policy.Namespace, status.Volume)}";
        var command = $"swarmnet volume backup {BackupCatalog.Arguments(policy.Namespace, status.Volume)}";
        var what = (status.Overdue, status.Error) switch
        {
            (true, null) => "is overdue",
            (true, { } error) => $"is overdue, and failed: {error}",
            (false, { } error) => $"failed: {error}",
            _ => null,
        };
        if (what is null)
            return status.Warning is { } warning
                ? new(Severity.Warn, Check, $"{backup} had a warning: {warning}", "the newest snapshot may lack data",
                    $"see {command} --show")
                : null;
        var last = status.LastBackup is { } time
            ? FormattableString.Invariant($"the last good backup is from {time.UtcDateTime:u}")
            : "there is no good backup";
        return new(status.Overdue ? Severity.Error : Severity.Warn, Check, $"{backup} {what}", last,
            $"see {command} --show, fix the cause, and run {command}");
    }
}
