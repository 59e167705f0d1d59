using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Secrets;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Warns if a deployment would remove or override a backup policy, or make backups unreadable. In the
/// messages, "the files" are the Compose files or manifests that are being deployed.</summary>
internal static class BackupConflicts
{
    /// <exception cref="ApiException">the deployment must not be stored</exception>
    public static void Check(StackChanges changes)
    {
        var stored = changes.StoredPolicies;
        var rotated = changes.Files.Where(file => file.IsRotation && file.Kind == FileKind.Secret)
            .Select(file => file.Name).ToHashSet(StringComparer.OrdinalIgnoreCase);
        // After its password secret is rotated, a restic repository can still be decrypted only with the old password.
        // That is an error if a stack declares the policy and it already has backups. Otherwise it is a warning.
        var atRisk = stored.Where(policy => rotated.Contains(policy.Repository.PasswordSecret)).ToList();
        var declared = atRisk.Find(
            policy => policy.Stack is not null && policy.Status!.Any(status => status.LastBackup is not null));
        if (declared is not null)
            throw changes.Refusal(
                StatusCodes.Status409Conflict, PasswordChange(declared), [],
                "Deploy the previous password. To change it, add the new one with restic key add, and then run: "
                + $"swarmnet secret update {declared.Repository.PasswordSecret} FILE");
        changes.Warnings.AddRange(
        [
            .. atRisk.Select(policy => $"{PasswordChange(policy)}: an existing repository needs restic key add first"),
            .. changes.Backups.Where(change => change.IsChange).SelectMany(change => WarningsOf(change, stored)),
            .. stored.Where(policy => changes.Removes(StackChangeDto.BackupPolicy, policy.Volume))
                .Select(policy => policy.RemovalWarning()),
        ]);
        changes.Kept.AddRange(
            from policy in changes.Undeclared.Except(changes.Removals)
            where policy.Kind == StackChangeDto.BackupPolicy && changes.Stack != StackLabels.Applied
            select $"the backup policy of volume {policy.Name} is no longer in the files, but stays in effect: remove "
                + "it with --prune");
    }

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
                + $"({string.Join("; ", change.Fields.Select(Line))})";
        var newRepository = change.Desired.Repository;
        if (current.MoveWarning(newRepository.Location, newRepository.PasswordSecret) is { } warning)
            yield return warning;
    }

    private static string Line(SpecChangeDto change) => change switch
    {
        { Before: null } => $"{change.Field}: + {change.After}",
        { After: null } => $"{change.Field}: - {change.Before}",
        _ => $"{change.Field}: {change.Before} -> {change.After}",
    };
}
