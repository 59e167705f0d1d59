using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Security;

/// <summary>The CA of the API's TLS listener. Nodes do not trust it, and it rotates independently of theirs.</summary>
public static class ApiAuthority
{
    private const int LifetimeInYears = 20;
    private const int SigningKeyBytes = 32;

    public static AccessSettings Create(DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = CertificateSigning.RootRequest("CN=swarmnet-api-ca", key);
        return new AccessSettings
        {
            Meta = ObjectMeta.New(now),
            CaCertificate = request.SelfSign(now, now.AddYears(LifetimeInYears)),
            CaKey = key.ExportPkcs8PrivateKeyPem(),
            SigningKey = RandomNumberGenerator.GetBytes(SigningKeyBytes),
        };
    }

    /// <returns>the certificate with its private key</returns>
    public static X509Certificate2 IssueClient(
        AccessSettings settings, string user, DateTimeOffset now, DateTimeOffset expiresAt) =>
        Issue(settings, user, CertificateCheck.ClientAuthentication, names: null, now, expiresAt);

    /// <returns>the certificate with its private key</returns>
    public static X509Certificate2 IssueServer(
        AccessSettings settings, IEnumerable<string> hosts, DateTimeOffset now, DateTimeOffset expiresAt)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (var host in hosts.Prepend(Defaults.ApiServerName).Distinct(StringComparer.OrdinalIgnoreCase))
            if (IPAddress.TryParse(host, out var address))
                names.AddIpAddress(address);
            else if (Uri.CheckHostName(host) == UriHostNameType.Dns && System.Text.Ascii.IsValid(host))
                names.AddDnsName(host);
        return Issue(
            settings, Defaults.ApiServerName, CertificateCheck.ServerAuthentication, names.Build(), now, expiresAt);
    }

    private static X509Certificate2 Issue(
        AccessSettings settings, string name, string usage, X509Extension? names, DateTimeOffset now,
        DateTimeOffset expiresAt)
    {
        using var ca = X509Certificate2.CreateFromPem(settings.CaCertificate);
        using var caKey = PemText.ReadKey(settings.CaKey, "the key of the API's CA");
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(name);
        var request = new CertificateRequest(subject.Build(), key, HashAlgorithmName.SHA256);
        request.AddLeafExtensions(ca, [usage], withKeyId: false);
        if (names is not null)
            request.CertificateExtensions.Add(names);
        using var certificate = request.Sign(ca.SubjectName, caKey, now - CertificateAuthority.Backdating, expiresAt);
        return certificate.CopyWithPrivateKey(key);
    }
}
