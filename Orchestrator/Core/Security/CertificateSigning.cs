using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orchestrator.Core.Security;

/// <summary>The extensions and signatures of all certificates. Each CA has its own root, names and lifetimes.</summary>
public static class CertificateSigning
{
    public static CertificateRequest RootRequest(
        string subject, ECDsa key, X509KeyUsageFlags usage = X509KeyUsageFlags.KeyCertSign)
    {
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(usage, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        return request;
    }

    /// <param name="usages">the OIDs of the extended key usages</param>
    public static void AddLeafExtensions(
        this CertificateRequest request, X509Certificate2 ca, string[] usages, bool withKeyId = true)
    {
        var extensions = request.CertificateExtensions;
        extensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        extensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        extensions.Add(new X509EnhancedKeyUsageExtension([.. usages.Select(usage => new Oid(usage))], false));
        if (withKeyId)
            extensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        extensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(ca, true, false));
    }

    /// <returns>PEM</returns>
    public static string SelfSign(this CertificateRequest request, DateTimeOffset now, DateTimeOffset expiresAt)
    {
        using var certificate = request.CreateSelfSigned(now - CertificateAuthority.Backdating, expiresAt);
        return certificate.ExportCertificatePem();
    }

    public static X509Certificate2 Sign(
        this CertificateRequest request, X500DistinguishedName ca, ECDsa caKey, DateTimeOffset from, DateTimeOffset to)
    {
        var serial = RandomNumberGenerator.GetBytes(16);
        serial[0] = (byte)((serial[0] & 0x7f) | 0x40); // positive, and of constant length
        return request.Create(ca, X509SignatureGenerator.CreateForECDsa(caKey), from, to, serial);
    }
}
