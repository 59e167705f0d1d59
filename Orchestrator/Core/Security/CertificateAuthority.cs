using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Transport;

namespace Orchestrator.Core.Security;

/// <summary>The cluster's root CA, which signs all node certificates. Only managers have its key.</summary>
public sealed class CertificateAuthority : IDisposable
{
    /// <summary>Certificates are backdated by this much to tolerate clock skew.</summary>
    public static readonly TimeSpan Backdating = TimeSpan.FromHours(1);

    public static readonly TimeSpan MinLifetime = TimeSpan.FromHours(1);

    private const int LifetimeInYears = 20;

    private readonly ECDsa _key;

    private CertificateAuthority(X509Certificate2 certificate, ECDsa key)
    {
        Certificate = certificate;
        _key = key;
    }

    /// <summary>The root certificate, without its key.</summary>
    public X509Certificate2 Certificate { get; }

    public string CertificatePem => Certificate.ExportCertificatePem();

    /// <summary>PKCS 8. A secret.</summary>
    public string KeyPem => _key.ExportPkcs8PrivateKeyPem();

    public static CertificateAuthority Create(DateTimeOffset now)
    {
        var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = CertificateSigning.RootRequest(
            $"CN={CertificateNames.CaName}", key, X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign);
        return new(request.Sign(request.SubjectName, key, now - Backdating, now.AddYears(LifetimeInYears)), key);
    }

    /// <exception cref="InvalidDataException">not a root certificate and its key</exception>
    public static CertificateAuthority FromPem(string certificatePem, string keyPem)
    {
        var certificate = ReadCertificate(certificatePem);
        try
        {
            var key = PemText.ReadKey(keyPem, "the CA's key");
            if (!PemText.MatchesKey(certificate, key))
                throw new InvalidDataException("the CA's key does not belong to the CA's certificate");
            return new CertificateAuthority(certificate, key);
        }
        catch (InvalidDataException)
        {
            certificate.Dispose();
            throw;
        }
    }

    /// <summary>The CA that issues certificates now: in a CA rotation, the new one once nodes trust it.</summary>
    /// <exception cref="InvalidDataException">the stored certificate or key is malformed</exception>
    public static CertificateAuthority IssuerOf(Cluster cluster) => cluster.Rotation is { IsIssuing: true } next
        ? FromPem(next.CaCertificate, next.CaKey)
        : FromPem(cluster.CaCertificate, cluster.CaKey);

    /// <exception cref="InvalidDataException">it is not exactly one self-signed CA certificate</exception>
    public static X509Certificate2 ReadCertificate(string pem)
    {
        var certificate = PemText.ReadCertificate(pem, "the CA certificate");
        var constraints = certificate.Extensions.OfType<X509BasicConstraintsExtension>().SingleOrDefault();
        if (constraints is { CertificateAuthority: true }
            && certificate.SubjectName.RawData.AsSpan().SequenceEqual(certificate.IssuerName.RawData))
            return certificate;
        certificate.Dispose();
        throw new InvalidDataException("the CA certificate is not a self-signed certificate of a CA");
    }

    /// <summary>Issues a node certificate as PEM. Only the public key is taken from the signing request.</summary>
    /// <param name="lifetime">from <paramref name="now"/>; capped at the CA's expiry</param>
    /// <exception cref="InvalidDataException">the request is malformed or its key is of another kind</exception>
    /// <exception cref="PeerException">this host's clock is outside of the CA's validity</exception>
    public string Issue(PeerIdentity node, string requestPem, DateTimeOffset now, TimeSpan lifetime) =>
        Issue(node, PemText.ReadRequestKey(requestPem), now, lifetime);

    internal string Issue(PeerIdentity node, PublicKey key, DateTimeOffset now, TimeSpan lifetime)
    {
        Invariant.Require(lifetime >= MinLifetime, "a certificate lives an hour at least");
        var request = new CertificateRequest(CertificateNames.SubjectOf(node), key, HashAlgorithmName.SHA256);
        request.AddLeafExtensions(
            Certificate, [CertificateCheck.ServerAuthentication, CertificateCheck.ClientAuthentication]);
        request.CertificateExtensions.Add(AlternativeNamesOf(node));
        var validity = Validity.Of(Certificate);
        var (from, to) = (now - Backdating, now + lifetime);
        if (!validity.Contains(now))
        {
            throw new PeerException(
                PeerProblem.Clock,
                $"the cluster's CA is valid from {validity}, but the time on this manager is {Validity.Text(now)}: the "
                + "manager's clock is wrong");
        }
        using var certificate = request.Sign(
            Certificate.SubjectName, _key, from < validity.NotBefore ? validity.NotBefore : from,
            to > validity.NotAfter ? validity.NotAfter : to);
        return certificate.ExportCertificatePem();
    }

    /// <summary>Signs the next root certificate, so that a node that trusts only this CA can accept it.</summary>
    internal CaCrossSignature CrossSign(string nextCaPem) => new()
    {
        CaCertificate = nextCaPem,
        Signature = Convert.ToBase64String(_key.SignData(CrossSignedText(nextCaPem), HashAlgorithmName.SHA256)),
    };

    internal static bool HasSigned(string caPem, CaCrossSignature crossSignature)
    {
        using var ca = ReadCertificate(caPem);
        using var key = ca.GetECDsaPublicKey();
        return key is not null && Base64.IsValid(crossSignature.Signature) && key.VerifyData(
            CrossSignedText(crossSignature.CaCertificate), Convert.FromBase64String(crossSignature.Signature),
            HashAlgorithmName.SHA256);
    }

    public void Dispose()
    {
        Certificate.Dispose();
        _key.Dispose();
    }

    private static X509Extension AlternativeNamesOf(PeerIdentity node)
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(CertificateNames.UnitOf(node.Role));
        names.AddDnsName(node.NodeId.Value);
        if (node.Role == NodeRole.Manager)
            names.AddDnsName(CertificateNames.CaName);
        return names.Build();
    }

    private static byte[] CrossSignedText(string pem) => Encoding.UTF8.GetBytes($"swarmnet CA succession\n{pem}");
}
