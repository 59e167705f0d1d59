namespace Orchestrator.Control.Backups;

/// <summary>Resolves a repository's secrets by name, so that a secret rotation applies at once. Pure.</summary>
public static class RepositorySecrets
{
    private const int MaxLength = 1024;

    /// <param name="password">replaces the value of the password secret</param>
    /// <exception cref="StorageException">a secret is missing, or is not one line of text</exception>
    public static ResticAccess Resolve(
        StateSnapshot state, string ns, BackupRepository repository, string? password = null)
    {
        var view = state.In(ns);
        return new ResticAccess
        {
            Location = repository.Location,
            Password = password ?? TextOf(view, repository.PasswordSecret),
            AccessKey = repository.IsFolder ? "" : TextOf(view, repository.AccessKeySecret),
            SecretKey = repository.IsFolder ? "" : TextOf(view, repository.SecretKeySecret),
            Region = repository.Region,
            CaCertificates = repository.CaCertificates,
            Namespace = ns,
        };
    }

    /// <summary>Trimmed as restic trims a password file, so that the same file works with plain restic.</summary>
    /// <returns>null unless the secret holds one line of text</returns>
    internal static string? TextOf(SecretOrConfig secret)
    {
        try
        {
            var text = TextFile.Decode(secret.Data.Span).Trim();
            return text.Length is > 0 and <= MaxLength && !text.Any(char.IsControl) && !secret.IsTemplate ? text : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static string TextOf(StateSnapshot view, string name)
    {
        var secret = view.SecretNamed(name) ?? throw StorageException.Invalid(
            $"secret {name} not found: create it with "
            + $"swarmnet secret create{Namespaces.Flag(view.Scope!)} {name} FILE"
            + Suggestions.StackPrefixSuffix(name, view.Secrets.Values.Select(other => other.Name)));
        if (secret.Driver is not null)
            throw StorageException.Invalid($"secret {name} has a driver, which provides values only to tasks: use "
                + "a secret with stored data");
        return TextOf(secret) ?? throw StorageException.Invalid(
            $"secret {name} must hold one line of UTF-8 text of up to {MaxLength} characters, and no template");
    }
}
