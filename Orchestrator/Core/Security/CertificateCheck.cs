using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Model;
using Orchestrator.Core.Transport;

namespace Orchestrator.Core.Security;

public static class CertificateCheck
{
    public const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    public const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    private const string ClockAdvice = "synchronize both clocks, for example with chrony or systemd-timesyncd";

    /// <summary>Validates a manager's certificate; null if valid.</summary>
    /// <param name="cluster">null when the caller does not know its cluster's id yet</param>
    public static PeerException? OfManager(
        X509Certificate2 leaf, X509Certificate2 ca, ClusterId? cluster, DateTimeOffset now)
    {
        var problem = OfNode(leaf, ca, cluster, ServerAuthentication) ?? OfValidity(leaf, ca, now, "the manager");
        if (problem is not null)
            return problem;
        return PeerIdentity.Of(leaf)!.Role == NodeRole.Manager
            ? null
            : new PeerException(
                PeerProblem.WrongRole, $"the host at this address is a worker ({leaf.Subject}), not a manager");
    }

    /// <summary>Validates a node's client certificate; null if valid.</summary>
    public static PeerException? OfClient(
        X509Certificate2 leaf, X509Certificate2 ca, ClusterId cluster, DateTimeOffset now) =>
        OfNode(leaf, ca, cluster, ClientAuthentication) ?? OfValidity(leaf, ca, now, "the node");

    /// <summary>Runs the checks that do not depend on the time; null if valid.</summary>
    public static PeerException? OfNode(
        X509Certificate2 leaf, X509Certificate2 ca, ClusterId? cluster, string purpose)
    {
        if (!IsSignedBy(leaf, ca, purpose))
            return new PeerException(
                PeerProblem.WrongCluster, "the certificate is not from this cluster's certificate authority");
        if (PeerIdentity.Of(leaf) is not { } peer)
            return new PeerException(PeerProblem.WrongCluster,
                $"the certificate does not identify a node: {leaf.Subject}");
        return cluster is null || peer.ClusterId == cluster
            ? null
            : new PeerException(PeerProblem.WrongCluster,
                $"the certificate belongs to another cluster, {peer.ClusterId}");
    }

    /// <summary>The trusted CA to check a certificate against: its issuer, or else the first, which fails.</summary>
    public static X509Certificate2 IssuerAmong(X509Certificate2 leaf, ImmutableArray<X509Certificate2> roots) =>
        roots.Skip(1).FirstOrDefault(root => IsSignedBy(leaf, root, ClientAuthentication)) ?? roots[0];

    /// <summary>Trusts no root yet, and uses no system roots, downloads or revocation lists.</summary>
    public static X509ChainPolicy OfflinePolicy() => new()
    {
        TrustMode = X509ChainTrustMode.CustomRootTrust,
        RevocationMode = X509RevocationMode.NoCheck,
        DisableCertificateDownloads = true,
    };

    public static X509ChainPolicy PolicyFor(X509Certificate2 ca)
    {
        var policy = OfflinePolicy();
        // Validity is checked separately against the injected clock, for a specific error message.
        policy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
        policy.CustomTrustStore.Add(ca);
        return policy;
    }

    private static bool IsSignedBy(X509Certificate2 leaf, X509Certificate2 ca, string purpose)
    {
        using var chain = new X509Chain();
        chain.ChainPolicy = PolicyFor(ca);
        chain.ChainPolicy.ApplicationPolicy.Add(new(purpose));
        var isValid = chain.Build(leaf)
            && chain.ChainElements.Count == 2
            && chain.ChainElements[1].Certificate.RawDataMemory.Span.SequenceEqual(ca.RawDataMemory.Span);
        foreach (var element in chain.ChainElements)
            element.Certificate.Dispose();
        return isValid;
    }

    private static PeerException? OfValidity(
        X509Certificate2 leaf, X509Certificate2 ca, DateTimeOffset now, string owner)
    {
        var (leafValidity, caValidity) = (Validity.Of(leaf), Validity.Of(ca));
        var period = leafValidity.Contains(now) ? caValidity : leafValidity;
        if (period.Contains(now))
            return null;
        return new PeerException(PeerProblem.Clock, now < period.NotBefore
            ? $"the clocks of this host and {owner} differ: the time on this host is {Validity.Text(now)}, but the "
                + $"certificate of {owner} is not valid before {Validity.Text(period.NotBefore)}; {ClockAdvice}"
            : $"the certificate of {owner} expired at {Validity.Text(period.NotAfter)}, and the time on this host is "
                + $"{Validity.Text(now)}: the clocks of this host and {owner} differ, or the certificate was not "
                + "renewed in time; " + ClockAdvice);
    }
}
