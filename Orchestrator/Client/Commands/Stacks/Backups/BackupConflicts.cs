using Orchestrator.Client.Commands.Backups;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks.Backups;

/// <summary>Warns if a deployment would remove or override a backup policy, or make backups unreadable.</summary>
internal static class BackupConflicts
{
    /// <exception cref="CliException">the deployment must not be sent</exception>
    public static async Task CheckAsync(
        Invocation cli, StackPlan plan, StackState state, StackChanges changes, CancellationToken ct)
    {
        if (!plan.Backups.IsEmpty)
            await cli.Api.RequireBackupFeatureAsync("a backup policy in a Compose file or a claim", ct);
        if (!plan.Backups.IsEmpty && state.Backups is null)
            await cli.Api.ListBackupPoliciesAsync(ct); // reports the missing permission
        var stored = state.Backups ?? [];
        var rotated = changes.Secrets.Where(file => file.Kind == FileChangeKind.Replace).Select(file => file.Name)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        // A restic repository still needs its old password after the secret is rotated. That is an error if a stack
        // declares the policy and it already has backups. Otherwise it is a warning.
        var atRisk = stored.Where(policy => rotated.Contains(policy.Repository.PasswordSecret)).ToList();
        var declared = atRisk.Find(
            policy => policy.Stack is not null && policy.Status!.Any(status => status.LastBackup is not null));
        if (declared is not null)
            throw new CliException(
                ExitCode.Conflict, $"{PasswordChange(declared)}, so nothing was sent", null,
                "Deploy the previous password. To change it, add the new one with restic key add, and then run: "
                + cli.Hints.Apply($"swarmnet secret update {declared.Repository.PasswordSecret} FILE"));
        string[] warnings =
        [
            .. atRisk.Select(policy => $"{PasswordChange(policy)}: an existing repository needs restic key add first"),
            .. changes.Backups.SelectMany(change => WarningsOf(change, stored)),
            .. changes.RemovedBackups.Select(RemovalWarning),
            .. changes.UndeclaredBackups.Select(policy => $"the backup policy of volume {policy.Volume} is no longer in "
                + "the files, but stays in effect: remove it with --prune"),
        ];
        ServiceUpdateCalls.Warn(cli, warnings);
    }

    public static string RemovalWarning(BackupPolicyDto policy) => AdviceFor(policy).Removed();

    private static string PasswordChange(BackupPolicyDto policy) =>
        $"the files change secret {policy.Repository.PasswordSecret}, which opens the backups of {policy.Volume}";

    private static IEnumerable<string> WarningsOf(BackupPolicyChange change, IReadOnlyList<BackupPolicyDto> stored)
    {
        if (change.Current is not { } current)
        {
            foreach (var other in stored.Where(item => item.Stack != change.Desired.Stack).Select(item => item.Volume))
                if (SlotTemplates.Matches(other, change.Volume) || SlotTemplates.Matches(change.Volume, other))
                    yield return $"the backup policy of {change.Volume} overlaps that of {other}, which is not in the "
                        + "files: the exact name takes precedence";
            yield break;
        }
        if (current.Stack is null)
            yield return $"the files replace the backup policy of volume {change.Volume}, which was set by a command "
                + $"({string.Join("; ", change.Differences)})";
        var next = change.Desired.Repository;
        if (AdviceFor(current).MovedTo(next.Location, next.PasswordSecret) is { } moved)
            yield return moved;
    }

    private static BackupAdvice AdviceFor(BackupPolicyDto policy)
    {
        var repository = policy.Repository;
        return new(policy.Volume, repository.Location, repository.PasswordSecret)
        {
            AccessKeySecret = repository.AccessKeySecret, SecretKeySecret = repository.SecretKeySecret,
            Region = repository.Region, HasCertificates = repository.CaCertificates is { Length: > 0 },
        };
    }
}
