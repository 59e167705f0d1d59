using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Orchestrator.Core.Security;

/// <summary>Parses untrusted PEM text from disk, a peer or the store.</summary>
public static class PemText
{
    /// <summary>In characters. The cluster's own certificates and requests have fewer than 2,000.</summary>
    public const int MaxLength = 16 * 1024;

    private const string P256 = "1.2.840.10045.3.1.7";

    /// <param name="subject">describes the input in error messages</param>
    /// <exception cref="InvalidDataException">not a certificate</exception>
    public static X509Certificate2 ReadCertificate(string pem, string subject) =>
        Read(pem, subject, text => X509Certificate2.CreateFromPem(text));

    /// <exception cref="InvalidDataException">not a private key on P-256</exception>
    public static ECDsa ReadKey(string pem, string subject)
    {
        var key = Read(pem, subject, text =>
        {
            var key = ECDsa.Create();
            key.ImportFromPem(text);
            return key;
        });
        if (key.ExportParameters(false).Curve.Oid.Value == P256)
            return key;
        key.Dispose();
        throw new InvalidDataException($"{subject} is not an ECDSA key on P-256");
    }

    /// <summary>Verifies the signature of a certificate signing request and returns its public key.</summary>
    /// <exception cref="InvalidDataException">not a request, or its key is not on P-256</exception>
    public static PublicKey ReadRequestKey(string pem)
    {
        const string subject = "the certificate request";
        var request = Read(
            pem, subject, text => CertificateRequest.LoadSigningRequestPem(text, HashAlgorithmName.SHA256));
        using var key = request.PublicKey.GetECDsaPublicKey();
        if (key?.ExportParameters(false).Curve.Oid.Value != P256)
            throw new InvalidDataException($"{subject} has a key that is not ECDSA on P-256");
        return request.PublicKey;
    }

    /// <summary>Identifies a certificate by the PEM text that <c>ExportCertificatePem</c> returns.</summary>
    public static string Fingerprint(string pem) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(pem)));

    /// <summary>Splits concatenated PEM blocks. Text without any block is returned whole, to fail when read.</summary>
    public static ImmutableArray<string> Blocks(string pem)
    {
        var blocks = ImmutableArray.CreateBuilder<string>();
        for (var rest = pem; PemEncoding.TryFind(rest, out var found); rest = rest[found.Location.End..])
            blocks.Add(rest[found.Location]);
        return blocks.Count == 0 ? [pem] : blocks.ToImmutable();
    }

    public static bool MatchesKey(X509Certificate2 certificate, ECDsa key) =>
        certificate.PublicKey.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(key.ExportSubjectPublicKeyInfo());

    private static T Read<T>(string pem, string subject, Func<string, T> read)
    {
        if (pem.Length > MaxLength)
            throw new InvalidDataException($"{subject} is longer than {MaxLength} characters");
        try
        {
            return read(pem);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new InvalidDataException($"{subject} cannot be read as PEM: {e.Message}", e);
        }
    }
}
