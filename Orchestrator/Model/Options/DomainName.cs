using System.Globalization;
using System.Net;

namespace Orchestrator.Model.Options;

/// <summary>Host names of routes.</summary>
public static class DomainName
{
    private const int MaxLength = 253;
    private const int MaxLabelLength = 63;

    /// <returns>the form of <see cref="HttpRoute.Host"/>, or null if the text is not a host name</returns>
    public static string? Parse(string text)
    {
        var isWildcard = text.StartsWith("*.", StringComparison.Ordinal);
        var name = (isWildcard ? text[2..] : text).ToLowerInvariant();
        try
        {
            name = new IdnMapping().GetAscii(name.EndsWith('.') ? name[..^1] : name);
        }
        catch (ArgumentException)
        {
            return null;
        }
        return name.Length > MaxLength || IPAddress.TryParse(name, out _) || !name.Split('.').All(IsLabel) ? null
            : isWildcard ? $"*.{name}"
            : name;
    }

    public static bool IsWildcard(string host) => host.StartsWith('*');

    private static bool IsLabel(string label) =>
        label is { Length: > 0 and <= MaxLabelLength } and [not '-', ..] and [.., not '-']
        && label.All(c => char.IsAsciiLetterOrDigit(c) || c == '-');
}
