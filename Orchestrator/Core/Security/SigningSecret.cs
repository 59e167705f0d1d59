using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Security;

/// <summary>Signs webhooks for https://www.standardwebhooks.com libraries. A secret is <c>whsec_BASE64</c>.</summary>
public static class SigningSecret
{
    private const string Prefix = "whsec_";
    private const int NewKeyBytes = 32;
    private const int MinKeyBytes = 24;
    private const int MaxKeyBytes = 64;

    public static string Create(IdSource ids)
    {
        Span<byte> key = stackalloc byte[NewKeyBytes];
        ids.Fill(key);
        return Prefix + Convert.ToBase64String(key);
    }

    public static bool IsValid(string text) => KeyOf(text) is { Length: >= MinKeyBytes and <= MaxKeyBytes };

    /// <param name="id">the message id, unchanged across retries</param>
    /// <param name="at">the time of this attempt; receivers reject old timestamps to prevent replay</param>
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
        // A stored secret may have nonzero bits before its padding. The decoder accepts them only before other digits.
        var (encoded, key) = (text[Prefix.Length..].TrimEnd(), new byte[text.Length]);
        var padding = encoded.Length - encoded.TrimEnd('=').Length;
        return padding <= 2
            && Convert.TryFromBase64String(encoded[..^padding].PadRight(encoded.Length, 'A'), key, out var length)
            ? key[..(length - padding)]
            : null;
    }
}
