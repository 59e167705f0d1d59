using System.Buffers;
using System.Text;

namespace Orchestrator.Core.Primitives;

/// <summary>Decodes text files: UTF-8 with or without a BOM, or UTF-16 as saved by Windows editors.</summary>
public static class TextFile
{
    /// <exception cref="FormatException">unsupported encoding</exception>
    public static string Decode(ReadOnlySpan<byte> bytes) => bytes switch
    {
        [0xEF, 0xBB, 0xBF, .. var rest] => Utf8(rest),
        [0xFF, 0xFE, .. var rest] => Utf16(rest, new UnicodeEncoding(false, false, throwOnInvalidBytes: true)),
        [0xFE, 0xFF, .. var rest] => Utf16(rest, new UnicodeEncoding(true, false, throwOnInvalidBytes: true)),
        _ => Utf8(bytes),
    };

    private static string Utf8(ReadOnlySpan<byte> bytes)
    {
        for (var (offset, length) = (0, 0); offset < bytes.Length; offset += length)
        {
            if (Rune.DecodeFromUtf8(bytes[offset..], out _, out length) != OperationStatus.Done)
                throw EncodingError(bytes[..offset],
                    $"byte 0x{bytes[offset]:X2} is not valid UTF-8 (the "
                    + "encoding may be Latin-1, Windows-1252 or similar)");
            if (bytes[offset] == 0)
                throw EncodingError(
                    bytes[..offset], "found a NUL byte (the encoding may be UTF-16 without a byte order mark)");
        }
        return Encoding.UTF8.GetString(bytes);
    }

    private static string Utf16(ReadOnlySpan<byte> bytes, UnicodeEncoding encoding)
    {
        try
        {
            return encoding.GetString(bytes);
        }
        catch (DecoderFallbackException)
        {
            throw new FormatException(
                "the file has a UTF-16 byte order mark but is not valid UTF-16: save it as UTF-8");
        }
    }

    private static FormatException EncodingError(ReadOnlySpan<byte> before, string reason) =>
        new($"line {before.Count((byte)'\n') + 1}: {reason}: save the file as UTF-8");
}
