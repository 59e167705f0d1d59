using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orchestrator.Tests.Benchmarks.Raft;

/// <summary>One server and client certificate for all members of etcd, since managers use mutual TLS too.</summary>
internal static class PeerCertificates
{
    public const string Authority = "ca.pem";
    public const string Certificate = "peer.pem";
    public const string Key = "peer.key";

    /// <summary>Writes the three files.</summary>
    /// <param name="address">the address that all members share</param>
    public static void Write(string directory, IPAddress address)
    {
        var now = TimeProvider.System.GetUtcNow();
        using var caKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var caRequest = new CertificateRequest("CN=peers CA", caKey, HashAlgorithmName.SHA256);
        caRequest.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        using var ca = caRequest.CreateSelfSigned(now.AddHours(-1), now.AddDays(1));
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=peer", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(address);
        request.CertificateExtensions.Add(names.Build());
        // For servers and for clients.
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension([new("1.3.6.1.5.5.7.3.1"), new("1.3.6.1.5.5.7.3.2")], false));
        using var peer = request.Create(ca, now.AddHours(-1), now.AddHours(23), [1]);
        File.WriteAllText(Path.Combine(directory, Authority), ca.ExportCertificatePem());
        File.WriteAllText(Path.Combine(directory, Certificate), peer.ExportCertificatePem());
        File.WriteAllText(Path.Combine(directory, Key), key.ExportPkcs8PrivateKeyPem());
    }
}
