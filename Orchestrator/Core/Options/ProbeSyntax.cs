using System.Text.Json;

namespace Orchestrator.Core.Options;

public static class ProbeSyntax
{
    private const int MaxHeaders = 64;
    private const int MaxServiceName = 1024;

    public static OptionType<string?> Command { get; } =
        Target("command", CommandOf, "a shell command", isConfidential: true);

    public static OptionType<string?> Http { get; } = Target("address", text => AddressOf(text.Trim()),
        "a port and path of the task, such as :8080/healthz or https://localhost:8443/healthz", isConfidential: true);

    public static OptionType<string?> Tcp { get; } =
        Target("port", text => PortOf(text.Trim().TrimStart(':')), "a port such as 5432");

    public static OptionType<string?> Exec { get; } = Target("json", text => ArgumentsOf(text).IsEmpty ? null : text,
        "a JSON array such as [\"pg_isready\", \"-q\"]", isConfidential: true);

    public static OptionType<string?> Grpc { get; } = Target("port", text => GrpcOf(text.Trim().TrimStart(':')),
        "a port and optional service, such as 9090 or 9090/orders");

    public static OptionType<ImmutableArray<string>> Headers { get; } = new("header", ParseHeaders)
    {
        Empty = [],
        IsConfidential = true,
        Normalize = text => text.Length == 0 || text.TrimStart().StartsWith('[')
            ? text
            : $"[\"{JsonEncodedText.Encode(text)}\"]",
    };

    /// <returns>the command line of an exec probe; empty if the text is invalid</returns>
    public static ImmutableArray<string> ArgumentsOf(string text)
    {
        if (OptionTypes.JsonList.Parse(text) is not ([{ Length: > 0 }, ..] arguments, null))
            return [];
        return arguments.Any(argument => argument.Contains('\0', StringComparison.Ordinal)) ? [] : arguments;
    }

    private static OptionType<string?> Target(
        string name, Func<string, string?> parse, string expected, bool isConfidential = false) =>
        new(name, text => parse(text) is { } target ? new(target) : new(null, expected))
        {
            IsConfidential = isConfidential,
        };

    private static string? CommandOf(string text) =>
        text.Trim().Length > 0 && !text.Contains('\0', StringComparison.Ordinal) ? text : null;

    private static string? PortOf(string text) => OptionTypes.ParsePort(text) > 0 ? text : null;

    private static string? GrpcOf(string text) =>
        PortOf(text.Split('/')[0]) is not null && text.Length <= MaxServiceName && !text.Any(char.IsControl)
            ? text
            : null;

    /// <summary>Accepts <c>8080/x</c>, <c>:8080/x</c>, <c>/x</c>, <c>localhost:8080/x</c> or a full URL.</summary>
    private static string? AddressOf(string text)
    {
        if (!Uri.TryCreate(FullUrlOf(text), UriKind.Absolute, out var address)
            || (address.Scheme != Uri.UriSchemeHttp && address.Scheme != Uri.UriSchemeHttps))
            return null;
        var isLocal = address.IsLoopback || address.Host == "0.0.0.0";
        return isLocal && address.Port > 0 && address.UserInfo.Length == 0
            ? $"{address.Scheme}://localhost:{address.Port}{address.PathAndQuery}"
            : null;
    }

    private static string FullUrlOf(string text)
    {
        var end = text.IndexOfAny(['/', '?']);
        if (end > 0 && text[(end - 1)..].StartsWith("://", StringComparison.Ordinal))
            return text;
        if (PortOf(end < 0 ? text : text[..end]) is not null)
            return $"http://localhost:{text}";
        return text is [':' or '/', ..] ? $"http://localhost{text}" : $"http://{text}";
    }

    private static ParsedValue<ImmutableArray<string>> ParseHeaders(string text) =>
        OptionTypes.JsonList.Parse(text) is ({ Length: <= MaxHeaders } headers, null) && headers.All(IsHeader)
            ? new(headers)
            : new([], $"a JSON array of at most {MaxHeaders} ASCII headers, such as [\"Host: example.com\"]");

    private static bool IsHeader(string header) => header.Split(':', 2) is [{ Length: > 0 } name, var value]
        && name.All(c => char.IsAsciiLetterOrDigit(c) || "!#$%&'*+-.^_`|~".Contains(c, StringComparison.Ordinal))
        && value.All(c => c is '\t' or (>= ' ' and <= '~'));
}
