using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orchestrator.Control.Certificates;

/// <summary>The certificates and private keys of a PEM file, in any order.</summary>
public sealed record PemBundle(ImmutableArray<PemCertificate> Certificates, ImmutableArray<PemKey> Keys)
{
    public const int MaxBytes = 64 * 1024;

    private const int MinRsaBits = 2048;

    // A secret's data never changes, and an entry disappears with its secret.
    private static readonly ConditionalWeakTable<Secret, PemBundle> Parsed = [];

    /// <summary>Why the file is unusable, as a predicate: "is not PEM". The bundle is then empty.</summary>
    public string? Problem { get; private init; }

    public static PemBundle Of(Secret secret) => Parsed.GetValue(secret, static item => item.Driver is null
        ? Parse(item.Data.Span)
        : Invalid("has a driver, which provides values only to tasks: use a secret with stored data"));

    public static PemBundle Parse(ReadOnlySpan<byte> data)
    {
        if (data.Length > MaxBytes)
            return Invalid($"is larger than {MaxBytes / 1024} KiB");
        if (data is [0x30, >= 0x80 and <= 0x84, ..])
            return Invalid("is binary (DER or PFX), not PEM: convert it with 'openssl x509 -inform der -in FILE' "
                + "or 'openssl pkcs12 -nodes -in FILE'");
        try
        {
            return ParseText(TextFile.Decode(data));
        }
        catch (FormatException e)
        {
            return Invalid($"is not a PEM text file: {e.Message}");
        }
    }

    public static PemBundle ParseText(string text)
    {
        if (text.Contains("BEGIN ENCRYPTED", StringComparison.Ordinal)
            || text.Contains("Proc-Type: 4,ENCRYPTED", StringComparison.Ordinal))
            return Invalid("has an encrypted private key: decrypt it with 'openssl pkey -in FILE'");
        // Concatenated files may lack a final newline, or start with a byte order mark.
        text = text.Replace("-----BEGIN ", "\n-----BEGIN ", StringComparison.Ordinal)
            .Replace("\uFEFF", "", StringComparison.Ordinal);
        var (certificates, keys, blocks) = (new List<PemCertificate>(), new List<PemKey>(), 0);
        for (var rest = text.AsSpan(); PemEncoding.TryFind(rest, out var found); rest = rest[found.Location.End..])
        {
            blocks++;
            var (label, der) = (rest[found.Label].ToString(), Convert.FromBase64String($"{rest[found.Base64Data]}"));
            try
            {
                if (label == "CERTIFICATE")
                    certificates.Add(PemCertificate.Parse(der));
                else if (label.EndsWith("PRIVATE KEY", StringComparison.Ordinal))
                    keys.Add(ParseKey(label, der));
            }
            catch (Exception e) when (e is CryptographicException or NotSupportedException)
            {
                return Invalid(label == "CERTIFICATE"
                    ? $"has a damaged certificate in PEM block {blocks}"
                    : $"has an unusable private key in PEM block {blocks}: use RSA with at least {MinRsaBits} bits, "
                        + "or ECDSA on P-256, P-384 or P-521");
            }
        }
        if (blocks < text.AsSpan().Count("-----BEGIN "))
            return Invalid("has a truncated or damaged PEM block");
        return certificates.Count + keys.Count == 0
            ? Invalid("contains neither a PEM certificate nor a private key")
            : new PemBundle([.. certificates], [.. keys]);
    }

    private static PemKey ParseKey(string label, byte[] der)
    {
        var pem = PemEncoding.WriteString(label, der);
        if (label is "PRIVATE KEY" or "EC PRIVATE KEY")
        {
            using var ec = ECDsa.Create();
            try
            {
                ec.ImportFromPem(pem);
                if (ec.ExportParameters(false).Curve.Oid?.Value
                    is "1.2.840.10045.3.1.7" or "1.3.132.0.34" or "1.3.132.0.35")
                    return PemKey.Of(ec);
            }
            catch (CryptographicException) when (label == "PRIVATE KEY")
            {
                // PKCS #8 may also hold an RSA key.
            }
        }
        if (label is not ("PRIVATE KEY" or "RSA PRIVATE KEY"))
            throw new NotSupportedException();
        using var rsa = RSA.Create();
        rsa.ImportFromPem(pem);
        return rsa.KeySize >= MinRsaBits ? PemKey.Of(rsa) : throw new NotSupportedException();
    }

    private static PemBundle Invalid(string problem) => new([], []) { Problem = problem };
}

/// <param name="Pem">PKCS #8</param>
/// <param name="PublicKey">comparable with <see cref="PemCertificate.PublicKey"/></param>
public sealed record PemKey(string Pem, string PublicKey)
{
    public static PemKey Of(AsymmetricAlgorithm key) =>
        new(key.ExportPkcs8PrivateKeyPem(), Convert.ToBase64String(key.ExportSubjectPublicKeyInfo()));

    public override string ToString() => "private key";
}

public sealed record PemCertificate
{
    public required string Pem { get; init; }

    /// <summary>The DNS names among its subject alternative names, in lower case.</summary>
    public required ImmutableArray<string> Names { get; init; }

    public required string PublicKey { get; init; }

    public required string Subject { get; init; }

    public required string Issuer { get; init; }

    /// <summary>The issuer's common name, for display.</summary>
    public required string IssuerName { get; init; }

    public required string Serial { get; init; }

    public required DateTimeOffset NotBefore { get; init; }

    public required DateTimeOffset NotAfter { get; init; }

    public static PemCertificate Parse(byte[] der)
    {
        using var certificate = X509CertificateLoader.LoadCertificate(der);
        using var key = (AsymmetricAlgorithm?)certificate.GetECDsaPublicKey() ?? certificate.GetRSAPublicKey();
        return new PemCertificate
        {
            Pem = certificate.ExportCertificatePem(),
            Names =
            [
                .. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
                    .SelectMany(names => names.EnumerateDnsNames()).Select(name => Printable(name).ToLowerInvariant()),
            ],
            PublicKey = key is null ? "" : Convert.ToBase64String(key.ExportSubjectPublicKeyInfo()),
            Subject = certificate.Subject,
            Issuer = certificate.Issuer,
            IssuerName = Printable(certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: true)),
            Serial = certificate.SerialNumber.ToLowerInvariant(),
            NotBefore = certificate.NotBefore.ToUniversalTime(),
            NotAfter = certificate.NotAfter.ToUniversalTime(),
        };
    }

    /// <param name="chain">the issuers, in order</param>
    public IssuedCertificate ToIssued(CertificateSource source, IEnumerable<PemCertificate> chain, string key) => new()
    {
        Source = source,
        Chain = string.Concat(chain.Prepend(this).Select(item => item.Pem + "\n")),
        PrivateKey = key,
        Issuer = IssuerName,
        Serial = Serial,
        NotBefore = NotBefore,
        NotAfter = NotAfter,
        RenewAt = source == CertificateSource.Secret ? null : NotAfter - (NotAfter - NotBefore) / 3,
    };

    private static string Printable(string text) =>
        SanitizedText.ReplaceControls(text, '?', maxLength: 255);
}
