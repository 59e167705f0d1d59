using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orchestrator.Tests.Unit.Certificates;

/// <summary>A root and an intermediate that sign whatever a test needs. All results are PEM.</summary>
internal static class TestAuthority
{
    private static readonly DateTimeOffset Start = new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly string RootKey = NewKey();
    private static readonly string IntermediateKey = NewKey();

    public static string Root { get; } = Authority("CN=Test Root", RootKey);

    public static string Intermediate { get; } = Authority("CN=Test Intermediate", IntermediateKey);

    public static string NewKey()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return key.ExportPkcs8PrivateKeyPem() + "\n";
    }

    /// <summary>A leaf, its intermediate and its key.</summary>
    public static string Bundle(params string[] names)
    {
        var key = NewKey();
        return Leaf(key, names) + Intermediate + key;
    }

    public static string Leaf(string key, params string[] names) =>
        Leaf(PublicKeyOf(key), Start, Start.AddYears(50), names);

    public static string Leaf(PublicKey key, DateTimeOffset from, DateTimeOffset to, params string[] names)
    {
        var request = new CertificateRequest(new X500DistinguishedName("CN=leaf"), key, HashAlgorithmName.SHA256);
        var alternatives = new SubjectAlternativeNameBuilder();
        foreach (var name in names)
            alternatives.AddDnsName(name);
        if (names.Length > 0)
            request.CertificateExtensions.Add(alternatives.Build());
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier([1, 2, 3]));
        return Sign(request, "CN=Test Intermediate", IntermediateKey, from, to);
    }

    public static PublicKey PublicKeyOf(string pem)
    {
        using var key = ECDsa.Create();
        key.ImportFromPem(pem);
        return new PublicKey(key);
    }

    private static string Authority(string name, string key)
    {
        var request = new CertificateRequest(new X500DistinguishedName(name), PublicKeyOf(key), HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        return Sign(request, "CN=Test Root", RootKey, Start, Start.AddYears(60));
    }

    private static string Sign(CertificateRequest request, string issuer, string issuerKey, DateTimeOffset from, DateTimeOffset to)
    {
        using var key = ECDsa.Create();
        key.ImportFromPem(issuerKey);
        // The high bit makes DER prepend a zero byte, which the id for renewal information must keep.
        using var certificate = request.Create(
            new X500DistinguishedName(issuer), X509SignatureGenerator.CreateForECDsa(key), from, to,
            [0x87, .. RandomNumberGenerator.GetBytes(8)]);
        return certificate.ExportCertificatePem() + "\n";
    }
}
