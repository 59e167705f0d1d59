using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Model;

/// <summary>The warnings of every stack command that leaves snapshots without a policy.</summary>
public static class BackupAdvice
{
    public static string Removed(string volume, BackupRepository repository) =>
        $"volume {volume} will no longer be backed up. {Access(volume, repository)}";

    /// <returns>null if the policy still opens the earlier snapshots</returns>
    public static string? Moved(string volume, BackupRepository before, BackupRepository after) =>
        (before.Location, before.PasswordSecret) == (after.Location, after.PasswordSecret)
            ? null
            : $"volume {volume} gets another backup repository or password secret. {Access(volume, before)}";

    private static string Access(string volume, BackupRepository repository)
    {
        (string Flag, string Value)[] flags =
        [
            ("--repository", repository.Location), ("--password-secret", repository.PasswordSecret),
            ("--access-key-secret", repository.AccessKeySecret), ("--secret-key-secret", repository.SecretKeySecret),
            ("--region", repository.Region), ("--repository-ca", repository.CaCertificates.Length > 0 ? "FILE" : ""),
        ];
        var given = flags.Where(one => one.Value.Length > 0).Select(one => $"{one.Flag} {ShellWords.Quote(one.Value)}");
        return "Its existing snapshots are kept, so keep their password. While the secrets exist, list them with "
            + $"swarmnet volume snapshots {string.Join(' ', given)} {ShellWords.Quote(volume)}";
    }
}
