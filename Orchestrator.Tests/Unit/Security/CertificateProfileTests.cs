using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Security;

namespace Orchestrator.Tests.Unit.Security;

/// <summary>The lifetime and the extensions of each kind of certificate, in order. "!" marks a critical one.</summary>
public sealed class CertificateProfileTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Test]
    public void The_cluster_CA_issues_node_certificates()
    {
        using var ca = CertificateAuthority.Create(Now);
        using var key = new KeyAndRequest();
        var node = new PeerIdentity(NodeId: new("node"), Role: NodeRole.Worker, ClusterId: new("cluster"));
        Assert.That(Describe(ca.CertificatePem), Is.EqualTo("7305d; !CA:0; !CrlSign, KeyCertSign; SKI"));
        Assert.That(Describe(ca.Issue(node, key.RequestPem, Now, TimeSpan.FromDays(2))),
            Is.EqualTo("2d; !leaf; !DigitalSignature; server client; SKI; AKI; SAN"));
    }

    [Test]
    public void The_API_CA_issues_client_and_server_certificates()
    {
        var ca = ApiAuthority.Create(Now);
        using var client = ApiAuthority.IssueClient(ca, "ann", Now, Now.AddDays(3));
        using var server = ApiAuthority.IssueServer(ca, ["a.test"], Now, Now.AddDays(4));
        Assert.That(Describe(ca.CaCertificate), Is.EqualTo("7305d; !CA:0; !KeyCertSign; SKI"));
        Assert.That(Describe(client.ExportCertificatePem()), Is.EqualTo("3d; !leaf; !DigitalSignature; client; AKI"));
        Assert.That(
            Describe(server.ExportCertificatePem()), Is.EqualTo("4d; !leaf; !DigitalSignature; server; AKI; SAN"));
    }

    [Test]
    public void The_internal_CA_issues_domain_certificates()
    {
        var ca = InternalAuthority.Create(Now);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        Assert.That(Describe(ca.Certificate), Is.EqualTo("10957d; !CA:0; !KeyCertSign; SKI"));
        Assert.That(Describe(PemEncoding.WriteString("CERTIFICATE", InternalAuthority.Issue(ca, "a.test", key, Now))),
            Is.EqualTo("90d; SAN; !leaf; !DigitalSignature; server; SKI; AKI"));
    }

    private static string Describe(string pem)
    {
        using var certificate = X509Certificate2.CreateFromPem(pem);
        var validity = Validity.Of(certificate);
        Assert.That(validity.NotBefore, Is.EqualTo(Now.AddHours(-1)));
        var extensions = certificate.Extensions.Select(one => (one.Critical ? "!" : "") + Describe(one));
        return $"{(validity.NotAfter - Now).TotalDays}d; {string.Join("; ", extensions)}";
    }

    private static string? Describe(X509Extension extension) => extension switch
    {
        X509BasicConstraintsExtension { CertificateAuthority: false } => "leaf",
        X509BasicConstraintsExtension { HasPathLengthConstraint: true } ca => $"CA:{ca.PathLengthConstraint}",
        X509KeyUsageExtension usage => usage.KeyUsages.ToString(),
        X509EnhancedKeyUsageExtension usage => string.Join(' ', usage.EnhancedKeyUsages.Cast<Oid>().Select(Describe)),
        X509SubjectKeyIdentifierExtension => "SKI",
        X509AuthorityKeyIdentifierExtension => "AKI",
        X509SubjectAlternativeNameExtension => "SAN",
        _ => extension.Oid!.Value,
    };

    private static string? Describe(Oid usage) => usage.Value switch
    {
        CertificateCheck.ServerAuthentication => "server",
        CertificateCheck.ClientAuthentication => "client",
        _ => usage.Value,
    };
}
