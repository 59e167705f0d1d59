using System.Text;

namespace Orchestrator.Core.Primitives;

/// <summary>Decodes text files: UTF-8, or the encoding that a byte order mark names.</summary>
public static class TextFile
{
    /// <exception cref="FormatException">unsupported encoding</exception>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        using var reader = new StreamReader(new MemoryStream(bytes.ToArray()));
        var text = reader.ReadToEnd();
        // Even with a strict encoding, the reader would replace invalid UTF-16. So check that nothing was replaced.
        if (!bytes.EndsWith(reader.CurrentEncoding.GetBytes(text)))
            throw ErrorAt('\uFFFD', "the text is not valid UTF-8 or UTF-16 (it may be Latin-1, or mix encodings)");
        if (reader.CurrentEncoding is UTF8Encoding && text.Contains('\0', StringComparison.Ordinal))
            throw ErrorAt('\0', "found a NUL byte (the encoding may be UTF-16 without a byte order mark)");
        return text;

        FormatException ErrorAt(char first, string reason) =>
            new($"line {text.TakeWhile(c => c != first).Count(c => c == '\n') + 1}: {reason}: save the file as UTF-8");
    }
}
