using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Secrets;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Warns if a deployment would remove or override a backup policy, or rotate its password. In the
/// messages, "the files" are the Compose files or manifests that are being deployed.</summary>
internal static class BackupConflicts
{
    public static void Check(StackChanges changes)
    {
        var stored = changes.StoredPolicies;
        var rotated = changes.Files.Where(file => file.IsRotation && file.Kind == FileKind.Secret)
            .Select(file => file.Name).ToHashSet(StringComparer.OrdinalIgnoreCase);
        changes.Warnings.AddRange(
        [
            .. stored.Where(policy => rotated.Contains(policy.Repository.PasswordSecret)).Select(PasswordChange),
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
        $"the files change secret {policy.Repository.PasswordSecret}, which opens the backups of {policy.Volume}: "
        + "keep the new password outside the cluster";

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
        if (current.MoveWarning(change.Desired.Repository.Location) is { } warning)
            yield return warning;
    }

    private static string Line(SpecChangeDto change) => change switch
    {
        { Before: null } => $"{change.Field}: + {change.After}",
        { After: null } => $"{change.Field}: - {change.Before}",
        _ => $"{change.Field}: {change.Before} -> {change.After}",
    };
}
