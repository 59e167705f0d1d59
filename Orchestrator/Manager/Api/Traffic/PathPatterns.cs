using System.Text.RegularExpressions;

namespace Orchestrator.Manager.Api.Traffic;

/// <summary>Replaces the IDs in a request's path, so that the requests of one endpoint have one path. Pure.</summary>
internal static partial class PathPatterns
{
    private const string Id = ":id";
    private const int MaxLength = 200;

    /// <summary>A random token changes between letters and digits more often than a name such as sha256sums.</summary>
    private const int MinChanges = 3;

    public static string Of(string path)
    {
        var folded = Word().Replace(NumberOrUuid().Replace(path, Id), word => IsId(word.Value) ? Id : word.Value);
        return folded.Length <= MaxLength
            ? folded
            : folded[..(char.IsLowSurrogate(folded[MaxLength]) ? MaxLength - 1 : MaxLength)] + "…";
    }

    private static bool IsId(string word)
    {
        if (word.All(char.IsAsciiDigit))
            return true;
        if (word.Length < 7 || !word.Any(char.IsAsciiDigit))
            return false;
        var changes = word.Zip(word.Skip(1), (a, b) => char.IsAsciiDigit(a) != char.IsAsciiDigit(b)).Count(x => x);
        return word.All(char.IsAsciiHexDigit) || word.Length >= 20 || (word.Length >= 12 && changes >= MinChanges);
    }

    /// <summary>A segment that is a number or a date, with an optional file extension; or a UUID anywhere.</summary>
    [GeneratedRegex(
        "[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}|(?<=/)[0-9][0-9-]*(?=/|$|\\.[a-zA-Z])",
        RegexOptions.ExplicitCapture)]
    private static partial Regex NumberOrUuid();

    /// <summary>Shorter numbers inside a segment are usually part of a name, as in v1.2 or utf-8.</summary>
    [GeneratedRegex("[0-9a-zA-Z]{3,}")]
    private static partial Regex Word();
}
