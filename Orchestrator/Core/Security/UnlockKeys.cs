using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Security;

/// <summary>Docker's format of an unlock key: <c>SWMKEY-1-</c> and 32 bytes in base64 without padding.</summary>
public static class UnlockKeys
{
    private const string Prefix = "SWMKEY-1-";
    private const int EncodedLength = 43;

    public static string Create(IdSource ids)
    {
        var bytes = new byte[AtRestCipher.KeySize];
        ids.Fill(bytes);
        return Format(bytes);
    }

    public static string Format(byte[] key) => Prefix + Convert.ToBase64String(key).TrimEnd('=');

    /// <summary>Null if the text is not in this format.</summary>
    public static byte[]? Parse(string text)
    {
        var bytes = new byte[AtRestCipher.KeySize];
        return text.Length == Prefix.Length + EncodedLength && text.StartsWith(Prefix, StringComparison.Ordinal)
            && Convert.TryFromBase64String(text[Prefix.Length..] + "=", bytes, out var length) && length == bytes.Length
                ? bytes
                : null;
    }
}
