using System.Text;
using System.Text.RegularExpressions;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Logs;

internal sealed class LogSearch(byte[] substring, Regex? regex, DateTimeOffset? end)
{
    public ReadOnlyMemory<byte> Substring => substring;

    public DateTimeOffset? Until => end;

    /// <returns>null if the request has no filter</returns>
    public static LogSearch? Of(HttpContext http)
    {
        var (text, pattern, until) = (http.Argument("grep"), http.Argument("regex"), http.Timestamp("until"));
        return text.Length == 0 && pattern.Length == 0 && until is null
            ? null
            : new LogSearch(Encoding.UTF8.GetBytes(text), pattern.Length == 0 ? null : Compile(pattern), until);
    }

    /// <summary>System lines, which explain why a log is incomplete, always match.</summary>
    public bool Matches(LogLine line) =>
        line.Stream == LogStream.System || (!(line.Timestamp > end) && Matches(line.Text));

    /// <summary>Colour codes are invisible, so a line also matches as if they were absent.</summary>
    public bool Matches(ReadOnlyMemory<byte> text) =>
        IsMatch(text.Span) || (TerminalCodes.MayOccurIn(text.Span) && IsMatch(TerminalCodes.Remove(text.Span)));

    private bool IsMatch(ReadOnlySpan<byte> text) => text.IndexOf(substring) >= 0
        && regex?.IsMatch(Encoding.UTF8.GetString(text.TrimEnd((byte)'\n'))) != false;

    private static Regex Compile(string pattern) =>
        ClientPattern.TryParse(pattern, out var problem) ?? throw ApiException.Bad($"regex: {problem}");
}
