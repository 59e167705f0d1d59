using System.Text;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Matching;

/// <summary>Models how servers may interpret a path: they may decode it repeatedly, ignore case, split at backslashes,
/// drop parameters, blanks and final dots, or treat the segment after <c>//</c> as a host. Pure. It keeps a client
/// from bypassing the access rules of <c>/admin</c> with <c>/ADMIN;x</c> or <c>//a/admin</c>.</summary>
/// <param name="segments">the normalized segments, none of them empty</param>
/// <param name="fixedCount">the number of leading segments that every interpretation has at the same position</param>
internal sealed class PathVariants(List<string> segments, int fixedCount)
{
    private const int MaxDecodings = 4;

    /// <returns>null if an interpretation has a dot segment, or if the path is encoded too many times</returns>
    public static PathVariants? Of(ReadOnlySpan<char> path)
    {
        var (segments, fixedCount, isFixed) = (new List<string>(), 0, true);
        path = path[1..];
        foreach (var range in path.Split('/'))
        {
            if (Decode(path[range].ToString())?.Split('/', '\\') is not { } parts)
                return null;
            foreach (var part in parts)
            {
                var folded = NormalizeSegment(part);
                if (folded is "." or "..")
                    return null;
                var name = folded.TrimEnd('.');
                if (name.Length > 0)
                    segments.Add(name);
                isFixed &= parts.Length == 1 && name.Length > 0; // servers disagree on splits and empty segments
            }
            if (isFixed)
                fixedCount = segments.Count;
        }
        return new PathVariants(segments, fixedCount);
    }

    public static string[] SegmentsOf(string prefix) =>
        [.. prefix.Split('/').Select(part => NormalizeSegment(part).TrimEnd('.')).Where(name => name.Length > 0)];

    /// <summary>Whether some interpretation has the prefix. It may skip any segment after the fixed ones.</summary>
    /// <param name="prefix">see <see cref="SegmentsOf"/></param>
    public bool MayStartWith(string[] prefix)
    {
        var matched = 0;
        for (var index = 0; index < segments.Count && matched < prefix.Length; index++)
            if (segments[index] == prefix[matched])
                matched++;
            else if (index < fixedCount)
                return false;
        return matched == prefix.Length;
    }

    private static string? Decode(string text)
    {
        for (var round = 0; round <= MaxDecodings; round++)
        {
            var decoded = Uri.UnescapeDataString(text);
            if (decoded == text)
                return text;
            text = decoded;
        }
        return null;
    }

    private static string NormalizeSegment(string segment)
    {
        var folded = new StringBuilder(segment.Length);
        foreach (var next in segment)
        {
            if (next is ';' or '?' or '#' or '\0')
                break;
            if (!char.IsWhiteSpace(next) && !char.IsControl(next))
                folded.Append(next switch
                {
                    // The letters whose other case is ASCII.
                    '\u0130' or '\u0131' => 'i',
                    '\u017f' => 's',
                    '\u212a' => 'k',
                    _ => char.ToLowerInvariant(next),
                });
        }
        return folded.ToString();
    }
}
