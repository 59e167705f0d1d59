using Orchestrator.Client.Commands.Backups;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks.Backups;

/// <summary>Warns if a deployment would remove or override a backup policy, or make backups unreadable. In the
/// messages, "the files" are the Compose files or manifests that are being deployed.</summary>
internal static class BackupConflicts
{
    /// <exception cref="CliException">the deployment must not be sent</exception>
    public static async Task CheckAsync(
        Invocation cli, StackPlan desired, StackState state, StackChanges changes, CancellationToken ct)
    {
        if (!desired.Backups.IsEmpty && state.Backups is null)
            await cli.Api.ListBackupPoliciesAsync(ct); // reports the missing permission
        var stored = state.Backups ?? [];
        var rotated = changes.Secrets.Where(secret => secret.Kind == FileChangeKind.Replace).Select(item => item.Name)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        // After its password secret is rotated, a restic repository can still be decrypted only with the old password.
        // That is an error if a stack declares the policy and it already has backups. Otherwise it is a warning.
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
            .. changes.UndeclaredBackups.Select(item => $"the backup policy of volume {item.Volume} is no longer in "
                + "the files, but stays in effect: remove it with --prune"),
        ];
        cli.Warn(warnings);
    }

    public static string RemovalWarning(BackupPolicyDto policy) => WarningTexts(policy).Removed();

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
        var newRepository = change.Desired.Repository;
        if (WarningTexts(current).MovedTo(newRepository.Location, newRepository.PasswordSecret) is { } warning)
            yield return warning;
    }

    private static BackupAdvice WarningTexts(BackupPolicyDto policy)
    {
        var repository = policy.Repository;
        return new(policy.Volume, repository.Location, repository.PasswordSecret)
        {
            AccessKeySecret = repository.AccessKeySecret, SecretKeySecret = repository.SecretKeySecret,
            Region = repository.Region, HasCertificates = repository.CaCertificates is { Length: > 0 },
        };
    }
}
