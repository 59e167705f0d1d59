using Orchestrator.Core.Primitives;

namespace Orchestrator.Contracts;

/// <summary>Warns that a stack command leaves a volume's existing snapshots without a backup policy.</summary>
public static class BackupPolicyAdvice
{
    public static string RemovalWarning(this BackupPolicyDto policy) =>
        $"volume {policy.Volume} will no longer be backed up. {SnapshotHint(policy.Volume, policy.Repository)}";

    /// <returns>null if the repository is unchanged</returns>
    public static string? MoveWarning(this BackupPolicyDto policy, string location) =>
        policy.Repository.Location == location
            ? null
            : $"volume {policy.Volume} gets another backup repository. "
                + SnapshotHint(policy.Volume, policy.Repository);

    private static string SnapshotHint(string volume, BackupRepositoryDto repository)
    {
        (string Flag, string? Value)[] flags =
        [
            ("--repository", repository.Location), ("--password-secret", repository.PasswordSecret),
            ("--access-key-secret", repository.AccessKeySecret), ("--secret-key-secret", repository.SecretKeySecret),
            ("--region", repository.Region), ("--repository-ca", repository.CaCertificates is [_, ..] ? "FILE" : null),
        ];
        var arguments = flags.Where(flag => flag.Value is { Length: > 0 })
            .Select(flag => $"{flag.Flag} {ShellWords.Quote(flag.Value!)}");
        return "Its existing snapshots are kept, so keep their password. While the secrets exist, list them with "
            + $"swarmnet volume snapshots {string.Join(' ', arguments)} {ShellWords.Quote(volume)}";
    }
}
