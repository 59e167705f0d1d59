using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Security;

/// <summary>
/// Signs what is sent to others, as https://www.standardwebhooks.com has it, so that its libraries can check it. A
/// secret is written as <c>whsec_</c> and the key in base64.
/// </summary>
public static class SigningSecret
{
    private const string Prefix = "whsec_";
    private const int NewKey = 32;
    private const int ShortestKey = 24;
    private const int LongestKey = 64;

    public static string New(IdSource ids)
    {
        Span<byte> key = stackalloc byte[NewKey];
        ids.Fill(key);
        return Prefix + Convert.ToBase64String(key);
    }

    public static bool IsOne(string text) => KeyOf(text) is { Length: >= ShortestKey and <= LongestKey };

    /// <param name="id">of what is sent, the same each time that it is tried</param>
    /// <param name="at">of this try: a receiver takes nothing old, so that nobody can send it again</param>
    /// <returns>the header <c>webhook-signature</c></returns>
    public static string Sign(string secret, string id, DateTimeOffset at, ReadOnlySpan<byte> body)
    {
        var key = KeyOf(secret);
        Invariant.Require(key is not null, "only what is a signing secret is stored as one");
        byte[] signed =
            [.. Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{id}.{at.ToUnixTimeSeconds()}.")),
                .. body];
        return $"v1,{Convert.ToBase64String(HMACSHA256.HashData(key, signed))}";
    }

    private static byte[]? KeyOf(string text)
    {
        if (!text.StartsWith(Prefix, StringComparison.Ordinal))
            return null;
        var key = new byte[text.Length];
        return Convert.TryFromBase64String(text[Prefix.Length..], key, out var length) ? key[..length] : null;
    }
}
