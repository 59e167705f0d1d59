using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Security;

/// <summary><c>SWMTKN-1-(digest of the CA)-(secret)</c>. A joining host verifies the cluster by the digest before it
/// sends the secret, which authenticates the host and determines its role.</summary>
public sealed class JoinToken
{
    private const string Prefix = "SWMTKN-1-";
    private const int DigestLength = 50;
    private const int SecretLength = IdSource.Length;
    private const int Length = 9 + DigestLength + 1 + SecretLength;

    private readonly string _digest;
    private readonly string _secret;

    private JoinToken(string digest, string secret)
    {
        _digest = digest;
        _secret = secret;
    }

    /// <summary>The whole token. A secret.</summary>
    public string Reveal() => $"{Prefix}{_digest}-{_secret}";

    /// <summary>Omits the secret, so that it is never logged by accident.</summary>
    public override string ToString() => $"{Prefix}{_digest}-…";

    public static JoinToken Create(X509Certificate2 ca, IdSource ids) => new(DigestOf(ca), ids.Next());

    /// <param name="problem">for the user; never contains the text</param>
    public static bool TryParse(string text, [NotNullWhen(true)] out JoinToken? token, out string problem)
    {
        problem = ProblemOf(text);
        token = problem.Length > 0 ? null : new(text.Substring(Prefix.Length, DigestLength), text[^SecretLength..]);
        return token is not null;
    }

    public bool IsFor(X509Certificate2 ca) => _digest == DigestOf(ca);

    /// <summary>The role that the token grants; null if it is not this cluster's. Compares in constant time.</summary>
    public NodeRole? RoleIn(Cluster cluster)
    {
        var isWorker = CredentialDigest.FixedTimeEquals(Reveal(), cluster.WorkerToken);
        var isManager = CredentialDigest.FixedTimeEquals(Reveal(), cluster.ManagerToken);
        if (isManager)
            return NodeRole.Manager;
        return isWorker ? NodeRole.Worker : null;
    }

    private static string ProblemOf(string text)
    {
        if (text.Length == 0)
            return "the join token is empty";
        if (!text.StartsWith(Prefix, StringComparison.Ordinal))
            return $"a join token starts with {Prefix}; `swarmnet join-token worker` on a manager shows it";
        if (text.Length != Length)
            return $"the join token has {text.Length} characters instead of {Length}; copy the whole token";
        var separator = Prefix.Length + DigestLength;
        return text[separator] == '-'
            && IdSource.IsValid(text[Prefix.Length..separator], DigestLength)
            && IdSource.IsValid(text[(separator + 1)..], SecretLength)
                ? ""
                : "the join token contains invalid characters (only 0-9 and a-z are allowed); copy the whole token";
    }

    private static string DigestOf(X509Certificate2 ca) =>
        IdSource.ToBase36(SHA256.HashData(ca.RawDataMemory.Span), DigestLength);
}
