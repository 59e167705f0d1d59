using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Security;

/// <summary>Creates the <see cref="InternalCa"/> and signs server certificates with it.</summary>
public static class InternalAuthority
{
    private const int RootYears = 30;
    private const int MaxCommonName = 64;

    private static readonly TimeSpan LeafLifetime = TimeSpan.FromDays(90);

    public static InternalCa Create(DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        // Browsers confuse roots that have the same name, and a user may trust those of several clusters.
        var name = $"CN=swarmnet internal CA {RandomNumberGenerator.GetHexString(8, lowercase: true)}";
        return new InternalCa
        {
            Meta = ObjectMeta.New(now),
            Certificate = CertificateSigning.RootRequest(name, key).SelfSign(now, now.AddYears(RootYears)),
            PrivateKey = key.ExportPkcs8PrivateKeyPem(),
        };
    }

    /// <returns>DER</returns>
    public static byte[] Issue(InternalCa ca, string host, ECDsa key, DateTimeOffset now)
    {
        using var root = PemText.ReadCertificate(ca.Certificate, "the internal CA's certificate");
        using var rootKey = PemText.ReadKey(ca.PrivateKey, "the internal CA's key");
        var request = RequestFor(host, key);
        request.AddLeafExtensions(root, [CertificateCheck.ServerAuthentication]);
        using var leaf = request.Sign(
            root.SubjectName, rootKey, now - CertificateAuthority.Backdating, now + LeafLifetime);
        return leaf.RawData;
    }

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
