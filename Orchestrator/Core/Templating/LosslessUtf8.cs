using System.Buffers;
using System.Text;

namespace Orchestrator.Core.Templating;

/// <summary>Keeps arbitrary bytes in a string, as Go does. A byte that is not valid UTF-8 becomes a lone surrogate from
/// U+DC80 to U+DCFF, like Python's <c>surrogateescape</c>.</summary>
public static class LosslessUtf8
{
    private const int EscapeBase = 0xDC00;

    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder(bytes.Length);
        Span<char> pair = stackalloc char[2];
        while (!bytes.IsEmpty)
        {
            var rune = FirstRune(bytes);
            if (rune is { } valid)
                text.Append(pair[..valid.EncodeToUtf16(pair)]);
            else
                text.Append((char)(EscapeBase + bytes[0]));
            bytes = bytes[(rune?.Utf8SequenceLength ?? 1)..];
        }
        return text.ToString();
    }

    public static byte[] Encode(ReadOnlySpan<char> text)
    {
        var bytes = new byte[Encoding.UTF8.GetByteCount(text)]; // counts three bytes for an escape, which takes one
        var length = 0;
        while (!text.IsEmpty)
        {
            if (Rune.DecodeFromUtf16(text, out var rune, out var consumed) == OperationStatus.Done)
                length += rune.EncodeToUtf8(bytes.AsSpan(length));
            else
                bytes[length++] = (byte)text[0];
            text = text[consumed..];
        }
        return bytes[..length];
    }

    /// <returns>null if the first byte starts no valid sequence</returns>
    internal static Rune? FirstRune(ReadOnlySpan<byte> bytes) =>
        Rune.DecodeFromUtf8(bytes, out var rune, out _) == OperationStatus.Done ? rune : null;
}
