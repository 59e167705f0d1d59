using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Security;

/// <summary><c>SWMTKN-1-(digest of the CA)-(secret)</c>. A joining host verifies the cluster by the digest before it
/// sends the secret, which authenticates the host and determines its role.</summary>
/// <remarks>Also parses and verifies an <see cref="ExpiringJoinToken"/>.</remarks>
public sealed class JoinToken
{
    private const string Prefix = "SWMTKN-1-";
    private const string ExpiringPrefix = ExpiringJoinToken.Prefix;
    private const int DigestLength = 50;
    private const int SecretLength = IdSource.Length;
    private const int Length = 9 + DigestLength + 1 + SecretLength;

    private readonly string _digest;
    private readonly string _expiry; // empty in an ordinary token
    private readonly string _secret;

    private JoinToken(string digest, string expiry, string secret) =>
        (_digest, _expiry, _secret) = (digest, expiry, secret);

    /// <summary>Null for an ordinary token. Only <see cref="RoleIn"/> proves that it is authentic.</summary>
    public DateTimeOffset? ExpiresAt => _expiry.Length == 0
        ? null
        : DateTimeOffset.FromUnixTimeSeconds(long.Parse(_expiry, CultureInfo.InvariantCulture));

    private string PublicPart => _expiry.Length == 0 ? $"{Prefix}{_digest}" : $"{ExpiringPrefix}{_digest}-{_expiry}";

    /// <summary>The whole token. A secret.</summary>
    public string Reveal() => $"{PublicPart}-{_secret}";

    /// <summary>Omits the secret, so that it is never logged by accident.</summary>
    public override string ToString() => $"{PublicPart}-…";

    public static JoinToken Create(X509Certificate2 ca, IdSource ids) => new(DigestOf(ca), "", ids.Next());

    /// <param name="problem">for the user; never contains the text</param>
    public static bool TryParse(string text, [NotNullWhen(true)] out JoinToken? token, out string problem)
    {
        problem = ProblemOf(text);
        var parts = text.Split('-');
        token = problem.Length > 0 ? null : new(parts[2], parts.Length > 4 ? parts[3] : "", parts[^1]);
        return token is not null;
    }

    public bool IsFor(X509Certificate2 ca) => _digest == DigestOf(ca);

    /// <summary>The role that the token grants until <see cref="ExpiresAt"/>; null if it is not this cluster's.
    /// Compares in constant time.</summary>
    public NodeRole? RoleIn(Cluster cluster)
    {
        var isWorker = Matches(cluster.WorkerToken);
        var isManager = Matches(cluster.ManagerToken);
        if (isManager)
            return NodeRole.Manager;
        return isWorker ? NodeRole.Worker : null;
    }

    private bool Matches(string stored) => ProblemOf(stored).Length == 0
        && CredentialDigest.FixedTimeEquals(
            Reveal(), ExpiresAt is { } expiry ? ExpiringJoinToken.Derive(stored, expiry) : stored);

    private static string ProblemOf(string text)
    {
        if (text.Length == 0)
            return "the join token is empty";
        var expires = text.StartsWith(ExpiringPrefix, StringComparison.Ordinal);
        if (!expires && !text.StartsWith(Prefix, StringComparison.Ordinal))
            return $"a join token starts with {Prefix} or {ExpiringPrefix}; `swarmnet join-token worker` on a manager "
                + "shows it";
        var length = expires ? Length + ExpiringJoinToken.ExpiryLength + 1 : Length;
        if (text.Length != length)
            return $"the join token has {text.Length} characters instead of {length}; copy the whole token";
        var parts = text[Prefix.Length..].Split('-');
        return parts.Length == (expires ? 3 : 2)
            && IdSource.IsValid(parts[0], DigestLength) && IdSource.IsValid(parts[^1], SecretLength)
            && (!expires || parts[1].All(char.IsAsciiDigit))
                ? ""
                : "the join token contains invalid characters (only 0-9 and a-z are allowed); copy the whole token";
    }

    private static string DigestOf(X509Certificate2 ca) =>
        IdSource.ToBase36(SHA256.HashData(ca.RawDataMemory.Span), DigestLength);
}
