using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Model;
using Orchestrator.Core.Transport;

namespace Orchestrator.Core.Security;

/// <summary>
/// All connections between hosts use HTTP/2 over mutual TLS 1.3, with certificates from the cluster's CA.
/// Options are created per connection, so a renewed certificate applies from the next connection.
/// </summary>
public static class TlsPolicy
{
    /// <summary>
    /// For the cluster port. A client without a certificate passes the handshake, because it may be joining, so
    /// handlers must check <see cref="PeerIdentity.Of"/>. A client with an invalid certificate is rejected.
    /// </summary>
    /// <param name="onRejected">receives the reason when a client is rejected</param>
    public static SslServerAuthenticationOptions ForServer(
        NodeIdentity identity, TimeProvider clock, Action<PeerException> onRejected)
    {
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = identity.TlsContext,
            ClientCertificateRequired = true,
            EnabledSslProtocols = SslProtocols.Tls13,
            ApplicationProtocols = [SslApplicationProtocol.Http2],
            AllowRenegotiation = false,
            AllowTlsResume = false, // a resumed session would not present its certificate again
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
            CertificateChainPolicy = CertificateCheck.PolicyFor(identity.CaCertificate),
        };
        options.RemoteCertificateValidationCallback = (_, presented, _, _) => presented switch
        {
            null => true,
            X509Certificate2 certificate => Accepts(
                CertificateCheck.OfClient(
                    certificate, CertificateCheck.IssuerAmong(certificate, identity.Roots), identity.ClusterId,
                    clock.GetUtcNow()),
                onRejected),
            _ => false,
        };
        return options;
    }

    /// <param name="onRejected">receives the reason when the server is rejected; the handshake error omits it</param>
    public static SslClientAuthenticationOptions ForClient(
        NodeIdentity identity, TimeProvider clock, Action<PeerException> onRejected)
    {
        var options = ToManager(identity.Roots, identity.ClusterId, clock, onRejected);
        options.ClientCertificateContext = identity.TlsContext;
        return options;
    }

    /// <summary>For a host that joins: it has no certificate yet, but knows the CA from its token.</summary>
    public static SslClientAuthenticationOptions ForJoining(
        X509Certificate2 ca, TimeProvider clock, Action<PeerException> onRejected) =>
        ToManager([ca], cluster: null, clock, onRejected);

    /// <summary>Accepts any certificate: only for public data that the caller verifies itself.</summary>
    internal static SslClientAuthenticationOptions Unverified() =>
        ClientOptions(CertificateCheck.OfflinePolicy(), (_, presented, _, _) => presented is not null);

    private static SslClientAuthenticationOptions ClientOptions(
        X509ChainPolicy policy, RemoteCertificateValidationCallback check) => new()
    {
        TargetHost = CertificateNames.ManagerUnit,
        EnabledSslProtocols = SslProtocols.Tls13,
        ApplicationProtocols = [SslApplicationProtocol.Http2],
        AllowRenegotiation = false,
        AllowTlsResume = false,
        CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
        CertificateChainPolicy = policy,
        RemoteCertificateValidationCallback = check,
    };

    private static SslClientAuthenticationOptions ToManager(
        ImmutableArray<X509Certificate2> roots, ClusterId? cluster, TimeProvider clock,
        Action<PeerException> onRejected) => ClientOptions(
        CertificateCheck.PolicyFor(roots[0]),
        (_, presented, _, _) => presented is X509Certificate2 certificate && Accepts(
            CertificateCheck.OfManager(
                certificate, CertificateCheck.IssuerAmong(certificate, roots), cluster, clock.GetUtcNow()),
            onRejected));

    private static bool Accepts(PeerException? problem, Action<PeerException> onRejected)
    {
        if (problem is not null)
            onRejected(problem);
        return problem is null;
    }
}
