using System.Globalization;
using System.Net;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

/// <summary>Parses and classifies the host names of ingress routes.</summary>
public static class DomainName
{
    /// <summary>Matches every host without a route of its own. It has no certificate, so it is HTTP only.</summary>
    public const string Any = "*";

    private const int MaxLength = 253;
    private const int MaxLabelLength = 63;

    /// <summary>Reserved for local use, or in common local use and never delegated.</summary>
    private static readonly string[] PrivateSuffixes =
    [
        "alt", "arpa", "corp", "home", "internal", "intranet", "invalid", "lan", "local", "localdomain", "localhost",
        "onion", "private", "test",
    ];

    private static readonly string[] ExampleSuffixes = ["example", "example.com", "example.net", "example.org"];

    /// <returns>a <see cref="HttpRoute.Host"/> (lower-case Punycode), or null if the text is not a host name</returns>
    public static string? Parse(string text)
    {
        if (text == Any)
            return Any;
        var isWildcard = text.StartsWith("*.", StringComparison.Ordinal);
        var name = (isWildcard ? text[2..] : text).ToLowerInvariant();
        try
        {
            var idn = new IdnMapping();
            name = idn.GetAscii(name.EndsWith('.') ? name[..^1] : name);
            // Certificates apply the same mapping to the whole host, including the wildcard.
            var host = idn.GetAscii(isWildcard ? $"*.{name}" : name);
            return host.Length > MaxLength || IPAddress.TryParse(name, out _) || !name.Split('.').All(IsLabel)
                ? null
                : host;
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    public static bool IsWildcard(string host) => host.StartsWith('*');

    /// <summary>A single label, or a name under a suffix that public DNS does not have.</summary>
    public static bool IsPrivate(string host) =>
        !host.AsSpan().TrimStart("*.").Contains('.') || PrivateSuffixes.Any(suffix => IsUnder(host, suffix));

    /// <summary>No public CA issues certificates for it: private, or reserved for documentation.</summary>
    public static bool IsReserved(string host) =>
        IsPrivate(host) || ExampleSuffixes.Any(suffix => IsUnder(host, suffix));

    /// <summary>Whether a certificate for that name is valid for the host. Both are in lower case.</summary>
    public static bool Covers(string name, string host)
    {
        var dot = host.IndexOf('.', StringComparison.Ordinal);
        return name == host || (IsWildcard(name) && dot > 0 && host.AsSpan(dot).SequenceEqual(name.AsSpan(1)));
    }

    private static bool IsUnder(string host, string suffix) => host.EndsWith(suffix, StringComparison.Ordinal)
        && (host.Length == suffix.Length || host[^(suffix.Length + 1)] == '.');

    private static bool IsLabel(string label) =>
        label.Length is > 0 and <= MaxLabelLength && label[0] != '-' && label[^1] != '-'
        && label.All(c => char.IsAsciiLetterOrDigit(c) || c == '-');
}
