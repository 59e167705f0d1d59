using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Names;

/// <summary>Warns that a stack command leaves a volume's existing snapshots without a backup policy.</summary>
public sealed record BackupAdvice(string Volume, string Location, string PasswordSecret)
{
    public string? AccessKeySecret { get; init; }

    public string? SecretKeySecret { get; init; }

    public string? Region { get; init; }

    public bool HasCertificates { get; init; }

    public string Removed() => $"volume {Volume} will no longer be backed up. {SnapshotHint()}";

    /// <returns>the warning; null if the repository and its password secret are unchanged</returns>
    public string? MovedTo(string location, string passwordSecret) =>
        (Location, PasswordSecret) == (location, passwordSecret)
            ? null
            : $"volume {Volume} gets another backup repository or password secret. {SnapshotHint()}";

    private string SnapshotHint()
    {
        (string Flag, string? Value)[] flags =
        [
            ("--repository", Location), ("--password-secret", PasswordSecret),
            ("--access-key-secret", AccessKeySecret), ("--secret-key-secret", SecretKeySecret),
            ("--region", Region), ("--repository-ca", HasCertificates ? "FILE" : null),
        ];
        var arguments = flags.Where(flag => flag.Value is { Length: > 0 })
            .Select(flag => $"{flag.Flag} {ShellWords.Quote(flag.Value!)}");
        return "Its existing snapshots are kept, so keep their password. While the secrets exist, list them with "
            + $"swarmnet volume snapshots {string.Join(' ', arguments)} {ShellWords.Quote(Volume)}";
    }
}
