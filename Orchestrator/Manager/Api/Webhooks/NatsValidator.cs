using System.Text.RegularExpressions;
using NATS.NKeys;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Webhooks;

/// <summary>Checks the settings of a webhook for NATS. No message quotes a credential.</summary>
internal static partial class NatsValidator
{
    private const int MaxServers = 10;
    private const int MaxSubject = 200;

    /// <summary>NATS limits the line that carries the credentials to 4 KiB by default.</summary>
    private const int MaxCredential = 2048;

    /// <summary>The webhook is stored again with each batch of deliveries.</summary>
    private const int MaxFile = 16 * 1024;

    public static bool HasScheme(string url) => url.StartsWith("nats://", StringComparison.OrdinalIgnoreCase)
        || url.StartsWith("tls://", StringComparison.OrdinalIgnoreCase);

    /// <returns>each server with its port</returns>
    public static ImmutableArray<Uri> Servers(string list)
    {
        ImmutableArray<Uri> servers = [.. list.Split(',', StringSplitOptions.TrimEntries).Select(Server)];
        if (servers.Length > MaxServers)
            throw ApiException.Bad($"Url: more than the limit of {MaxServers} servers");
        return servers.All(server => server.Scheme == servers[0].Scheme) ? servers : throw ApiException.Bad(
            "Url: use either tls:// or nats:// for all servers; a mix could send the credentials unencrypted");
    }

    public static void Check(NatsSettings nats)
    {
        if (nats.Subject.Length > MaxSubject || !SubjectPattern().IsMatch(nats.Subject))
            throw ApiException.Bad($"Nats.Subject: expected up to {MaxSubject} characters: words of letters, digits, "
                + "'-' and '_', separated by dots and without wildcards, such as swarmnet.prod");
        if (nats.User.Length > 0 != nats.Password.Length > 0)
            throw ApiException.Bad("Nats: a user and a password must be set together");
        string[] credentials = [nats.Token, nats.Password, nats.Creds];
        if (credentials.Count(text => text.Length > 0) > 1)
            throw ApiException.Bad("Nats: set only one of a token, a user with a password, and a creds file");
        string[] lines = [nats.Token, nats.User, nats.Password];
        if (lines.Any(text => text.Length > MaxCredential || text.Any(char.IsControl)))
            throw ApiException.Bad(
                $"Nats: a token, user or password must be one line of at most {MaxCredential} characters");
        if (nats.Creds.Length > MaxFile || nats.CaCertificate.Length > MaxFile)
            throw ApiException.Bad($"Nats: the creds file and the CA file are limited to {MaxFile / 1024} KiB each");
        if (nats.Creds.Length > 0 && !IsCreds(nats.Creds))
            throw ApiException.Bad("Nats.Creds: expected a NATS credentials file with the sections NATS USER JWT and "
                + "USER NKEY SEED, as nsc writes it");
        // The CA file is shown to every reader of the webhook.
        if (nats.CaCertificate.Contains("PRIVATE KEY", StringComparison.Ordinal))
            throw ApiException.Bad("Nats.CaCertificate: the file contains a private key: pass only the certificates");
        if (nats.CaCertificate.Length > 0 && PemCertificates.Extract(nats.CaCertificate) is null)
            throw ApiException.Bad("Nats.CaCertificate: expected one or more certificates in PEM format");
    }

    private static Uri Server(string text)
    {
        if (text.Contains('@', StringComparison.Ordinal))
            throw ApiException.Bad("Url: credentials in the URL would be shown: use --nats-token-file, or --nats-user "
                + "with --nats-password-file");
        if (!HasScheme(text) || !Uri.TryCreate(text, UriKind.Absolute, out var url) || url.Port == 0
            || url.HostNameType is not (UriHostNameType.Dns or UriHostNameType.IPv4 or UriHostNameType.IPv6)
            || url.Host.Length == 0)
            throw ApiException.Bad("Url: expected comma-separated servers such as nats://HOST:4222 or tls://HOST:4222");
        if (url.PathAndQuery.Length > 1 || url.Fragment.Length > 0)
            throw ApiException.Bad("Url: a NATS server has no path: set the subject with --nats-subject");
        return NatsAddress.WithPort(url);
    }

    private static bool IsCreds(string text)
    {
        var lines = text.ReplaceLineEndings("\n").Split('\n');
        if (After("-----BEGIN NATS USER JWT-----")?.Split('.') is not [_, _, _]
            || After("-----BEGIN USER NKEY SEED-----") is not ['S', 'U', ..] seed)
            return false;
        try
        {
            KeyPair.FromSeed(seed).Dispose();
            return true;
        }
        catch (Exception e) when (e is NKeysException or ArgumentException or FormatException
            or IndexOutOfRangeException)
        {
            return false;
        }

        string? After(string heading) => lines
            .SkipWhile(line => !line.TrimStart().StartsWith(heading, StringComparison.Ordinal)).ElementAtOrDefault(1);
    }

    [GeneratedRegex(@"\A[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*\z")]
    private static partial Regex SubjectPattern();
}
