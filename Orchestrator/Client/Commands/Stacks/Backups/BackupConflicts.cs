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
        Invocation run, StackPlan plan, StackState state, StackSteps steps, CancellationToken ct)
    {
        if (!plan.Backups.IsEmpty)
            await run.Api.RequireBackupFeatureAsync("a backup policy in a Compose file or a claim", ct);
        if (!plan.Backups.IsEmpty && state.Backups is null)
            await run.Api.ListBackupPoliciesAsync(ct); // reports the missing permission
        var stored = state.Backups ?? [];
        var rotated = steps.Secrets.Where(file => file.Kind == FileStepKind.Replace).Select(file => file.Name)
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
                + run.Hints.Apply($"swarmnet secret update {declared.Repository.PasswordSecret} FILE"));
        string[] warnings =
        [
            .. atRisk.Select(policy => $"{PasswordChange(policy)}: an existing repository needs restic key add first"),
            .. steps.Backups.SelectMany(step => WarningsOf(step, stored)),
            .. steps.RemovedBackups.Select(RemovalWarning),
            .. steps.UndeclaredBackups.Select(policy => $"the backup policy of volume {policy.Volume} is no longer in "
                + "the files, but stays in effect: remove it with --prune"),
        ];
        ServiceUpdateCalls.Warn(run, warnings);
    }

    public static string RemovalWarning(BackupPolicyDto policy) => AdviceFor(policy).Removed();

    private static string PasswordChange(BackupPolicyDto policy) =>
        $"the files change secret {policy.Repository.PasswordSecret}, which opens the backups of {policy.Volume}";

    private static IEnumerable<string> WarningsOf(BackupPolicyStep step, IReadOnlyList<BackupPolicyDto> stored)
    {
        if (step.Before is not { } before)
        {
            foreach (var other in stored.Where(item => item.Stack != step.Wanted.Stack).Select(item => item.Volume))
                if (SlotTemplates.Matches(other, step.Volume) || SlotTemplates.Matches(step.Volume, other))
                    yield return $"the backup policy of {step.Volume} overlaps that of {other}, which is not in the "
                        + "files: the exact name takes precedence";
            yield break;
        }
        if (before.Stack is null)
            yield return $"the files replace the backup policy of volume {step.Volume}, which was set by a command "
                + $"({string.Join("; ", step.Differences)})";
        var next = step.Wanted.Repository;
        if (AdviceFor(before).MovedTo(next.Location, next.PasswordSecret) is { } moved)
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
