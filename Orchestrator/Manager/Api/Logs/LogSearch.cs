using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Logs;

/// <summary>Filters log lines by text, regular expression and end time.</summary>
internal sealed class LogSearch
{
    private readonly byte[] _text;
    private readonly Regex? _pattern;
    private readonly DateTimeOffset? _until;

    private LogSearch(byte[] text, Regex? pattern, DateTimeOffset? until) =>
        (_text, _pattern, _until) = (text, pattern, until);

    /// <returns>null if the request has no filter</returns>
    /// <exception cref="ApiException">an argument is invalid</exception>
    public static LogSearch? Of(HttpContext http)
    {
        var (text, pattern, until) = (http.Argument("grep"), http.Argument("regex"), http.Moment("until"));
        return text.Length == 0 && pattern.Length == 0 && until is null
            ? null
            : new LogSearch(Encoding.UTF8.GetBytes(text), pattern.Length == 0 ? null : Compile(pattern), until);
    }

    /// <summary>System lines, which explain why a log is incomplete, always match.</summary>
    public bool Fits(LogLine line) => line.Stream == LogStream.System
        || ((_until is null || line.Timestamp <= _until)
            && line.Text.Span.IndexOf(_text) >= 0
            && _pattern?.IsMatch(Encoding.UTF8.GetString(line.Text.Span).TrimEnd('\n')) != false);

    private static Regex Compile(string pattern) =>
        ClientPattern.TryParse(pattern, out var problem) ?? throw ApiException.Bad($"regex: {problem}");
}
