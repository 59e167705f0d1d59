using System.Text.RegularExpressions;

namespace Orchestrator.Manager.Api.Http;

/// <summary>Regular expressions that clients send: none of them can keep a processor busy.</summary>
internal static class ClientPattern
{
    /// <summary>For one text. The engine takes time linear in it: only a machine that hangs needs this.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    /// <param name="problem">why it is none; else empty</param>
    /// <returns>null when it is none</returns>
    public static Regex? TryParse(string text, out string problem)
    {
        problem = "";
        try
        {
            return new Regex(text, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant, Limit);
        }
        catch (Exception e) when (e is RegexParseException or NotSupportedException)
        {
            problem = e.Message;
            return null;
        }
    }
}
