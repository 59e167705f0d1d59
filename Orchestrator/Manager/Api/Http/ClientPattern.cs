using System.Text.Json;
using System.Text.RegularExpressions;

namespace Orchestrator.Manager.Api.Http;

/// <summary>Parses client-supplied regular expressions without backtracking, to prevent ReDoS.</summary>
internal static class ClientPattern
{
    /// <summary>The timeout per match. Matching takes linear time, so only a stalled host reaches it.</summary>
    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(5);

    /// <param name="problem">the parse error, or empty</param>
    /// <returns>null if the pattern is invalid</returns>
    public static Regex? TryParse(string text, out string problem)
    {
        problem = "";
        try
        {
            return new Regex(text, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant, MatchTimeout);
        }
        catch (RegexParseException e)
        {
            var reason = JsonNamingPolicy.SnakeCaseLower.ConvertName(e.Error.ToString()).Replace('_', ' ');
            problem = $"{reason} after '{text[..Math.Min(e.Offset, text.Length)]}'";
        }
        catch (NotSupportedException)
        {
            problem = "lookarounds, backreferences, atomic groups and very large repetitions are not supported";
        }
        return null;
    }
}
