using System.Globalization;

namespace Orchestrator.Manager.Api.Http;

/// <summary>Query arguments as the docker CLI writes them.</summary>
internal static class QueryArguments
{
    public static bool Flag(this HttpContext http, string name) => IsTrue(http.Argument(name));

    /// <summary>As in the Docker engine, any value except empty, 0, no, false and none is true.</summary>
    public static bool IsTrue(string value) =>
        value.Trim().ToLowerInvariant() is not ("" or "0" or "no" or "false" or "none");

    public static string Argument(this HttpContext http, string name) => http.Request.Query[name].ToString();

    public static DateTimeOffset? Timestamp(this HttpContext http, string name) => Optional(
        http, name, ParseUnixTime, text => $"invalid value for {name}: '{text}' is not a Unix timestamp in seconds");

    /// <summary>Parses Unix seconds with up to nine decimals; null if invalid.</summary>
    public static DateTimeOffset? ParseUnixTime(string text) =>
        decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds)
        && seconds <= DateTimeOffset.MaxValue.ToUnixTimeSeconds()
            ? DateTimeOffset.UnixEpoch.AddTicks((long)(seconds * TimeSpan.TicksPerSecond))
            : null;

    public static EventCursor? Cursor(this HttpContext http, string name) => Optional(http, name, EventCursor.TryParse,
        text => $"{name}: '{text}' is not a valid event cursor: expected a value such as 48123-0");

    public static ulong? Number(this HttpContext http, string name, string kind) =>
        Optional(http, name, ParseNumber, text => $"{name}: '{text}' is not a valid {kind} number");

    public static string RouteText(this HttpContext http, string name) => (string?)http.Request.RouteValues[name] ?? "";

    public static ulong ObjectVersion(this HttpContext http, string kind)
    {
        var text = http.Argument("version");
        return ParseNumber(text) ?? throw ApiException.Bad(
            $"invalid {kind} version '{text}': expected a number, the Version.Index of the {kind} as last read");
    }

    /// <returns>null if the argument is absent or empty</returns>
    private static T? Optional<T>(
        HttpContext http, string name, Func<string, T?> parse, Func<string, string> errorOf) =>
        http.Argument(name) is { Length: > 0 } text ? parse(text) ?? throw ApiException.Bad(errorOf(text)) : default;

    private static ulong? ParseNumber(string text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
