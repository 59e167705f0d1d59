using Orchestrator.Core.Recovery;

namespace Orchestrator.Manager.Api.Recovery;

internal static class Passphrases
{
    public static string Validate(string? passphrase)
    {
        if (string.IsNullOrEmpty(passphrase))
            throw ApiException.Bad("Passphrase: a passphrase is required, because backups are encrypted");
        if (passphrase.Length > BackupKey.MaxPassphraseLength)
            throw ApiException.Bad($"Passphrase: longer than {BackupKey.MaxPassphraseLength} characters");
        return passphrase;
    }

    public static string ValidateNew(string? passphrase) => Validate(passphrase).Length >= BackupKey.MinPassphraseLength
        ? passphrase!
        : throw ApiException.Bad($"Passphrase: shorter than {BackupKey.MinPassphraseLength} characters. A backup "
            + "contains the cluster's CA key and all credentials, and anyone who obtains the file can guess "
            + "passphrases offline without limit");
}
