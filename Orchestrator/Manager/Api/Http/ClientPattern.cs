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
        catch (Exception e) when (e is RegexParseException or NotSupportedException)
        {
            problem = e.Message;
            return null;
        }
    }
}
