using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Security;

/// <summary>Proves that a manager assigned a pushed image's tag. Nodes store and report the tags, so without this proof
/// a compromised worker could claim any tag and have its own image deployed on every node.</summary>
public static class TagSignature
{
    private const int Bytes = 16;

    /// <param name="reference"><c>name:tag@digest</c></param>
    public static string Sign(Cluster? cluster, string reference, long taggedAt) =>
        Sign(cluster, string.Create(CultureInfo.InvariantCulture, $"pushed image tag\n{reference}\n{taggedAt}"));

    /// <param name="message">its first line names its purpose, so that the signature is valid for no other</param>
    public static string Sign(Cluster? cluster, string message) =>
        Convert.ToHexStringLower(HMACSHA256.HashData(KeyOf(cluster), Encoding.UTF8.GetBytes(message)), 0, Bytes);

    public static bool IsValid(Cluster? cluster, PushedImage image) =>
        CredentialDigest.FixedTimeEquals(Sign(cluster, image.Reference, image.TaggedAt), image.Signature);

    /// <summary>The value of <see cref="Cluster.TagKey"/> that keeps the signatures valid without the CA key. HMAC
    /// replaces a key of more than 64 bytes with its hash (RFC 2104), so both give the same signatures.</summary>
    public static string StableKey(Cluster cluster) => cluster.TagKey.Length > 0
        ? cluster.TagKey
        : Convert.ToHexStringLower(SHA256.HashData(KeyOf(cluster)));

    private static byte[] KeyOf(Cluster? cluster) => cluster is { TagKey.Length: > 0 }
        ? Convert.FromHexString(cluster.TagKey)
        : Encoding.UTF8.GetBytes(cluster?.CaKey ?? "");
}
