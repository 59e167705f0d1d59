using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Orchestrator.Core.Security;

/// <summary>The digest of a user's credential, which the cluster stores instead of the credential.</summary>
public static class CredentialDigest
{
    /// <remarks>Certificates are public, but their bytes cannot be used as a token, which has a text prefix.</remarks>
    public static string Of(X509Certificate2 certificate) =>
        Convert.ToHexStringLower(SHA256.HashData(certificate.RawDataMemory.Span));

    public static string Of(string token) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(token)));

    /// <summary>Compares digests, signatures or tokens in constant time, so that the duration reveals none.</summary>
    public static bool FixedTimeEquals(string first, string second) =>
        CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(first), Encoding.UTF8.GetBytes(second));
}
