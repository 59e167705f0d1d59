using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Security;

namespace Orchestrator.Manager.Api.Clustering;

/// <summary>Caches the parsed CA certificate across nodes and requests.</summary>
internal sealed class TlsInfoMapper
{
    private volatile ClusterTrust _last = new("", "");

    public ClusterTrust Write(Cluster? cluster)
    {
        var (root, next) = (cluster?.CaCertificate ?? "", cluster?.Rotation?.CaCertificate ?? "");
        var cached = _last;
        return cached.Root == root && cached.Next == next ? cached : _last = new ClusterTrust(root, next);
    }
}

/// <summary>
/// The <c>TLSInfo</c> of the cluster and its nodes. After a CA rotation, Docker's client waits until all are equal. A
/// down node therefore reports the cluster's value. It receives the new CA when it returns.
/// </summary>
/// <param name="root">PEM of the cluster's CA</param>
/// <param name="next">PEM of the CA that is replacing it; empty without a rotation</param>
internal sealed class ClusterTrust(string root, string next)
{
    private readonly string _newestFingerprint = PemText.Fingerprint(next.Length > 0 ? next : root);

    /// <summary>For a node whose certificate is not from the new CA yet.</summary>
    private readonly TlsInfoDto _notRenewed = Read(root, issuer: root);

    public string Root { get; } = root;

    public string Next { get; } = next;

    public TlsInfoDto OfCluster { get; } = Read(root, issuer: next.Length > 0 ? next : root);

    public TlsInfoDto Of(Node node)
    {
        if (Next.Length > 0)
            return node.Tls?.Issuer == _newestFingerprint ? OfCluster : _notRenewed;
        // A node that still trusts an old CA must differ from the cluster, so that the client keeps waiting.
        return !node.IsDown && node.Tls is { } tls && tls.Roots.Any(trusted => trusted != _newestFingerprint)
            ? OfCluster with { TrustRoot = null }
            : OfCluster;
    }

    private static TlsInfoDto Read(string root, string issuer)
    {
        if (root.Length == 0)
            return new TlsInfoDto();
        try
        {
            using var certificate = X509Certificate2.CreateFromPem(issuer);
            return new TlsInfoDto
            {
                TrustRoot = root,
                CertIssuerSubject = certificate.IssuerName.RawData,
                CertIssuerPublicKey = certificate.PublicKey.ExportSubjectPublicKeyInfo(),
            };
        }
        catch (CryptographicException)
        {
            return new TlsInfoDto { TrustRoot = root };
        }
    }
}
