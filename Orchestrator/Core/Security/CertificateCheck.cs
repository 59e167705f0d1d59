using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Model;
using Orchestrator.Core.Transport;

namespace Orchestrator.Core.Security;

/// <summary>Validates a peer's certificate against the trusted CA and the current time.</summary>
internal static class CertificateCheck
{
    public const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    public const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    private const string SetClocks = "synchronize both clocks, for example with chrony or systemd-timesyncd";

    /// <summary>Validates a manager's certificate; null if valid.</summary>
    /// <param name="cluster">null when the caller does not know its cluster's id yet</param>
    public static PeerException? OfManager(
        X509Certificate2 shown, X509Certificate2 ca, ClusterId? cluster, DateTimeOffset now)
    {
        var problem = OfNode(shown, ca, cluster, ServerAuthentication) ?? Clock(shown, ca, now, "the manager");
        if (problem is not null)
            return problem;
        return PeerIdentity.Of(shown)!.Role == NodeRole.Manager
            ? null
            : new PeerException(
                PeerProblem.WrongRole, $"the host at this address is a worker ({shown.Subject}), not a manager");
    }

    /// <summary>Validates a node's client certificate; null if valid.</summary>
    public static PeerException? OfClient(
        X509Certificate2 shown, X509Certificate2 ca, ClusterId cluster, DateTimeOffset now) =>
        OfNode(shown, ca, cluster, ClientAuthentication) ?? Clock(shown, ca, now, "the node");

    /// <summary>Runs the checks that do not depend on the time.</summary>
    public static PeerException? OfNode(
        X509Certificate2 shown, X509Certificate2 ca, ClusterId? cluster, string purpose)
    {
        if (!IsSignedBy(shown, ca, purpose))
        {
            return new PeerException(
                PeerProblem.WrongCluster, "the certificate is not from this cluster's certificate authority");
        }
        if (PeerIdentity.Of(shown) is not { } peer)
            return new PeerException(PeerProblem.WrongCluster,
                $"the certificate does not identify a node: {shown.Subject}");
        return cluster is null || peer.ClusterId == cluster
            ? null
            : new PeerException(PeerProblem.WrongCluster,
                $"the certificate belongs to another cluster, {peer.ClusterId}");
    }

    /// <summary>The trusted CA to check a certificate against: its issuer, or else any, which rejects it.</summary>
    public static X509Certificate2 IssuerAmong(X509Certificate2 shown, ImmutableArray<X509Certificate2> roots) =>
        roots.Skip(1).FirstOrDefault(root => IsSignedBy(shown, root, ClientAuthentication)) ?? roots[0];

    /// <summary>Trusts the one given root only: no system roots, no downloads, no revocation lists.</summary>
    public static X509ChainPolicy PolicyFor(X509Certificate2 ca)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
            // Validity is checked separately against the injected clock, for a specific error message.
            VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid,
        };
        policy.CustomTrustStore.Add(ca);
        return policy;
    }

    private static bool IsSignedBy(X509Certificate2 shown, X509Certificate2 ca, string purpose)
    {
        using var chain = new X509Chain();
        chain.ChainPolicy = PolicyFor(ca);
        chain.ChainPolicy.ApplicationPolicy.Add(new(purpose));
        var good = chain.Build(shown)
            && chain.ChainElements.Count == 2
            && chain.ChainElements[1].Certificate.RawDataMemory.Span.SequenceEqual(ca.RawDataMemory.Span);
        foreach (var element in chain.ChainElements)
            element.Certificate.Dispose();
        return good;
    }

    private static PeerException? Clock(X509Certificate2 shown, X509Certificate2 ca, DateTimeOffset now, string whose)
    {
        var (mine, root) = (Validity.Of(shown), Validity.Of(ca));
        var wrong = mine.Contains(now) ? root : mine;
        if (wrong.Contains(now))
            return null;
        return new PeerException(PeerProblem.Clock, now < wrong.NotBefore
            ? $"the clocks of this host and {whose} differ: the time on this host is {Validity.Text(now)}, but the "
                + $"certificate of {whose} is not valid before {Validity.Text(wrong.NotBefore)}; {SetClocks}"
            : $"the certificate of {whose} expired at {Validity.Text(wrong.NotAfter)}, and the time on this host is "
                + $"{Validity.Text(now)}: the clocks of this host and {whose} differ, or the certificate was not "
                + "renewed in time; " + SetClocks);
    }
}
