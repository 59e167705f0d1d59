using System.Buffers;
using System.Text;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Matching;

/// <summary>
/// Reads a path as the most lenient server would, so that no spelling of it reaches a less protected route: escapes are
/// decoded once, a backslash separates segments, and repeated separators count as one. Pure.
/// </summary>
internal static class RequestPath
{
    private static readonly SearchValues<string> Irregular =
        SearchValues.Create(["%", "\\", "//", "/.", ";"], StringComparison.Ordinal);

    /// <param name="target">starts with a slash, and may have a query</param>
    /// <returns>empty if the path has a dot segment</returns>
    public static ReadOnlySpan<char> Normalize(string target)
    {
        var path = PathOf(target);
        if (!path.ContainsAny(Irregular))
            return path;
        var normal = new StringBuilder(path.Length);
        for (var at = 0; NextSegment(path, ref at) is { } segment;)
        {
            if (segment is "." or "..")
                return [];
            normal.Append('/').Append(segment);
        }
        return normal.Length == 0 ? "/" : normal.ToString();
    }

    /// <summary>The target without its first segments. The rest keeps its spelling.</summary>
    public static string WithoutSegments(string target, int count)
    {
        var path = PathOf(target);
        var at = 0;
        while (count-- > 0)
            NextSegment(path, ref at);
        return target.AsSpan(at) is ['/', ..] ? target[at..] : $"/{target.AsSpan(at)}";
    }

    public static ReadOnlySpan<char> PathOf(string target) =>
        target.IndexOf('?') is >= 0 and var query ? target.AsSpan(0, query) : target;

    /// <summary>Leaves <paramref name="at"/> on the separator after the segment.</summary>
    /// <returns>the decoded segment without its parameters (<c>;name=value</c>), or null at the end</returns>
    private static string? NextSegment(ReadOnlySpan<char> path, ref int at)
    {
        var segment = new StringBuilder();
        var inParameters = false;
        while (at < path.Length)
        {
            var (next, width) = DecodeFirst(path[at..]);
            var isSeparator = next is '/' or '\\';
            if (isSeparator && segment.Length > 0)
                break;
            at += width;
            inParameters = !isSeparator && (inParameters || next == ';');
            if (!inParameters && !isSeparator)
                segment.Append(next);
        }
        return segment.Length > 0 ? segment.ToString() : null;
    }

    private static (char Value, int Width) DecodeFirst(ReadOnlySpan<char> text) =>
        text is ['%', var high, var low, ..] && char.IsAsciiHexDigit(high) && char.IsAsciiHexDigit(low)
            ? ((char)((Uri.FromHex(high) * 16) + Uri.FromHex(low)), 3)
            : (text[0], 1);
}
