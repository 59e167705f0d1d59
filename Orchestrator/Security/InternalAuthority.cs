using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Model;

namespace Orchestrator.Security;

/// <summary>Creates the <see cref="InternalCa"/> and signs server certificates with it.</summary>
internal static class InternalAuthority
{
    private const int RootYears = 30;
    private const int MaxCommonName = 64;

    private static readonly TimeSpan LeafLifetime = TimeSpan.FromDays(90);

    public static InternalCa Create(DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        // Browsers confuse roots that have the same name, and a user may trust those of several clusters.
        var name = $"CN=swarmnet internal CA {RandomNumberGenerator.GetHexString(8, lowercase: true)}";
        var request = new CertificateRequest(name, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        using var root = request.CreateSelfSigned(now - CertificateAuthority.Backdating, now.AddYears(RootYears));
        return new InternalCa
        {
            Meta = ObjectMeta.New(now),
            Certificate = root.ExportCertificatePem(),
            PrivateKey = key.ExportPkcs8PrivateKeyPem(),
        };
    }

    /// <returns>DER</returns>
    public static byte[] Issue(InternalCa ca, string host, ECDsa key, DateTimeOffset now)
    {
        using var root = PemText.ReadCertificate(ca.Certificate, "the internal CA's certificate");
        using var rootKey = PemText.ReadKey(ca.PrivateKey, "the internal CA's key");
        var request = RequestFor(host, key);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension([new Oid(CertificateCheck.ServerAuthentication)], false));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(root, true, false));
        using var leaf = request.Create(
            root.SubjectName, X509SignatureGenerator.CreateForECDsa(rootKey), now - CertificateAuthority.Backdating,
            now + LeafLifetime, [0x40, .. RandomNumberGenerator.GetBytes(15)]);
        return leaf.RawData;
    }

    /// <summary>A request that names only the host.</summary>
    public static CertificateRequest RequestFor(string host, ECDsa key)
    {
        var (subject, names) = (new X500DistinguishedNameBuilder(), new SubjectAlternativeNameBuilder());
        if (host.Length <= MaxCommonName)
            subject.AddCommonName(host);
        names.AddDnsName(host);
        var request = new CertificateRequest(subject.Build(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(names.Build(critical: host.Length > MaxCommonName));
        return request;
    }
}
