using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;

namespace Orchestrator.Client.Kubernetes;

/// <summary>Decodes manifests joined with <c>cat</c>, each of which may be UTF-8 or UTF-16.</summary>
internal static partial class MixedEncodings
{
    /// <returns>the text without the byte order marks of its files</returns>
    /// <inheritdoc cref="TextFile.Decode"/>
    public static string Decode(byte[] content)
    {
        var (text, start) = (new StringBuilder(), 0);
        // Latin-1 maps each byte to one character, so that patterns can search the bytes.
        var marks = Utf16Start().Matches(Encoding.Latin1.GetString(content)).Select(mark => mark.Index);
        foreach (var end in marks.Append(content.Length))
        {
            var chunk = content.AsSpan(start..end);
            var length = Utf16Length(chunk);
            text.Append(TextFile.Decode(chunk[..length])).Append(TextFile.Decode(chunk[length..]));
            start = end;
        }
        return FileBom().Replace(text.ToString(), "");
    }

    /// <summary>The length of the chunk's leading UTF-16 text. An ASCII character in UTF-16 has a NUL byte, and UTF-8
    /// text has none, so an appended UTF-8 file can start only after the last NUL.</summary>
    private static int Utf16Length(ReadOnlySpan<byte> chunk)
    {
        if (chunk is not ([0xFF, 0xFE, ..] or [0xFE, 0xFF, ..]))
            return 0;
        var lastNul = chunk.LastIndexOf((byte)0);
        var tail = lastNul % 2 == 0 ? lastNul + 2 : lastNul + 1; // the end of the two-byte character with that NUL
        if (tail >= chunk.Length)
            return chunk.Length;
        var endsWithLineFeed = chunk[..tail] is [.., (byte)'\n', 0] or [.., 0, (byte)'\n'];
        if (endsWithLineFeed && Utf8.IsValid(chunk[tail..]))
            return tail;
        // Non-ASCII UTF-16 may follow the last NUL, so look for the start of a manifest at a 16-bit boundary.
        var starts = Utf8Start().Matches(Encoding.Latin1.GetString(chunk[tail..]));
        return starts.FirstOrDefault(start => start.Index % 2 == 0) is { } first ? tail + first.Index : chunk.Length;
    }

    /// <summary>A UTF-16 byte order mark (BOM). Its bytes can also span two other characters, so two ASCII characters
    /// must follow, as in <c>FF FE 'a' 00 'p' 00</c>. A <c>#</c> is enough, as a comment may not be ASCII.</summary>
    [GeneratedRegex(@"\xFF\xFE(?:#\x00|(?:[\t-~]\x00){2})" // little-endian
        + @"|\xFE\xFF(?:\x00#|(?:\x00[\t-~]){2})")] // big-endian
    private static partial Regex Utf16Start();

    /// <summary>Typical starts of a UTF-8 manifest: a BOM; <c>---</c>, a key, <c># note</c> or <c>{"kind"</c>, perhaps
    /// after blank lines; or only a final newline.</summary>
    [GeneratedRegex(@"(?=\xEF\xBB\xBF|[\r\n]{0,4}(?:---|apiVersion:|kind:|# [ -~]{2}|\{\s{0,16}""[a-z])|\n\z)")]
    private static partial Regex Utf8Start();

    /// <summary>A file's BOM in the decoded text. A BOM after indentation or an opening quote belongs to an embedded
    /// file, as in <c>key: "[BOM]kind: Pod"</c>, and is kept.</summary>
    [GeneratedRegex(@"^\uFEFF+" // at the start of a line
        + @"|(?<!^ +|: ?[""'])\uFEFF(?=---|apiVersion:|kind:|metadata:|[#{\r\n])", // as in "port: 80[BOM]kind: Pod"
        RegexOptions.Multiline)]
    private static partial Regex FileBom();
}
