using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Security;

/// <summary>A node's certificate, private key and trusted CAs. Immutable.</summary>
public sealed class NodeIdentity : IDisposable
{
    private NodeIdentity(PeerIdentity peer, X509Certificate2 certificate, ImmutableArray<X509Certificate2> roots)
    {
        Peer = peer;
        Certificate = certificate;
        Roots = roots;
        Validity = Validity.Of(certificate);
        // Offline: nothing is ever fetched to complete a chain.
        TlsContext = SslStreamCertificateContext.Create(certificate, null, offline: true);
    }

    public PeerIdentity Peer { get; }

    public NodeId NodeId => Peer.NodeId;

    public NodeRole Role => Peer.Role;

    public ClusterId ClusterId => Peer.ClusterId;

    public Validity Validity { get; }

    /// <summary>The node's certificate, with its private key.</summary>
    public X509Certificate2 Certificate { get; }

    public X509Certificate2 CaCertificate => Roots[0];

    /// <summary>The trusted CAs, the issuer first. There are two during a CA rotation.</summary>
    public ImmutableArray<X509Certificate2> Roots { get; }

    public string CertificatePem => Certificate.ExportCertificatePem();

    public string CaPem => CaCertificate.ExportCertificatePem();

    public ImmutableArray<string> RootPems => [.. Roots.Select(root => root.ExportCertificatePem())];

    public NodeTls Tls => field ??= new NodeTls
    {
        Certificate = PemText.Fingerprint(CertificatePem),
        Issuer = PemText.Fingerprint(CaPem),
        Roots = [.. RootPems.Select(PemText.Fingerprint)],
    };

    internal SslStreamCertificateContext TlsContext { get; }

    /// <summary>PKCS 8. A secret.</summary>
    internal string KeyPem
    {
        get
        {
            using var key = Certificate.GetECDsaPrivateKey()!;
            return key.ExportPkcs8PrivateKeyPem();
        }
    }

    /// <summary>Builds an identity from a matching certificate, key and CA. Expiry is not checked.</summary>
    /// <param name="caPem">one or more concatenated CA certificates, one of which is the issuer</param>
    /// <exception cref="InvalidDataException">a part is malformed, or does not match the others</exception>
    public static NodeIdentity FromPem(string certificatePem, string keyPem, string caPem)
    {
        using var key = PemText.ReadKey(keyPem, "the node's key");
        return Of(certificatePem, key, caPem);
    }

    /// <exception cref="InvalidDataException">a part is malformed, or does not match the others</exception>
    public NodeIdentity With(string certificatePem, IEnumerable<string> roots) =>
        FromPem(certificatePem, KeyPem, string.Join('\n', roots.Distinct(StringComparer.Ordinal)));

    public bool Trusts(X509Certificate2 peer) => CertificateCheck.OfNode(
        peer, CertificateCheck.IssuerAmong(peer, Roots), ClusterId, CertificateCheck.ClientAuthentication) is null;

    internal static NodeIdentity Of(string certificatePem, ECDsa key, string caPem)
    {
        using var leaf = PemText.ReadCertificate(certificatePem, "the node's certificate");
        var roots = new List<X509Certificate2>();
        try
        {
            roots.AddRange(PemText.Blocks(caPem).Select(CertificateAuthority.ReadCertificate));
            var ca = CertificateCheck.IssuerAmong(leaf, [.. roots]);
            if (CertificateCheck.OfNode(leaf, ca, null, CertificateCheck.ClientAuthentication) is { } problem)
                throw new InvalidDataException($"the node's certificate is not valid: {problem.Message}", problem);
            if (!PemText.MatchesKey(leaf, key))
                throw new InvalidDataException("the node's key does not belong to the node's certificate");
            return new NodeIdentity(
                PeerIdentity.Of(leaf)!, leaf.CopyWithPrivateKey(key),
                [ca, .. roots.Where(root => !ReferenceEquals(root, ca))]);
        }
        catch (InvalidDataException)
        {
            roots.ForEach(root => root.Dispose());
            throw;
        }
    }

    public void Dispose()
    {
        Certificate.Dispose();
        foreach (var root in Roots)
            root.Dispose();
    }
}
