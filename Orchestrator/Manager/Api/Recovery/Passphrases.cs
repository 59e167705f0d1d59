using Orchestrator.Core.Recovery;

namespace Orchestrator.Manager.Api.Recovery;

/// <summary>What may protect a backup.</summary>
internal static class Passphrases
{
    /// <exception cref="ApiException">there is none, or it is too long</exception>
    public static string Checked(string? passphrase)
    {
        if (string.IsNullOrEmpty(passphrase))
            throw ApiException.Bad("Passphrase: a passphrase is required, because backups are encrypted");
        if (passphrase.Length > BackupKey.LongestPassphrase)
            throw ApiException.Bad($"Passphrase: longer than {BackupKey.LongestPassphrase} characters");
        return passphrase;
    }

    /// <exception cref="ApiException">it cannot protect a new backup</exception>
    public static string ForNew(string? passphrase) => Checked(passphrase).Length >= BackupKey.ShortestPassphrase
        ? passphrase!
        : throw ApiException.Bad($"Passphrase: shorter than {BackupKey.ShortestPassphrase} characters. A backup "
            + "contains the cluster's CA key and all credentials, and anyone who obtains the file can guess "
            + "passphrases offline without limit");
}
