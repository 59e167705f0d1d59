using System.Globalization;

namespace Orchestrator.NodeAgent.Runtime.Docker;

internal static class EngineTime
{
    private const string SecondsFormat = "yyyy-MM-ddTHH:mm:ss";

    /// <summary>Digits after the point that are kept: a tick is 100 ns.</summary>
    private const int FractionDigits = 7;

    /// <summary>Parses RFC 3339 with up to nine fractional digits; null if unset (year 1), empty or invalid.</summary>
    public static DateTimeOffset? Parse(ReadOnlySpan<char> text)
    {
        if (text.Length <= SecondsFormat.Length)
            return null;
        var rest = text[SecondsFormat.Length..];
        var digits = rest[0] == '.' ? rest[1..].IndexOfAnyExceptInRange('0', '9') : 0;
        if (digits < 0)
            return null;
        var fraction = rest[..(digits == 0 ? 0 : 1 + Math.Min(digits, FractionDigits))];
        var zone = rest[(digits == 0 ? 0 : 1 + digits)..];
        return DateTimeOffset.TryParse(
                $"{text[..SecondsFormat.Length]}{fraction}{zone}", CultureInfo.InvariantCulture,
                DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal, out var time)
            && time.Year > 1 ? time : null;
    }

    /// <summary>Nanoseconds since 1970.</summary>
    public static long Nanoseconds(DateTimeOffset time) =>
        (time - DateTimeOffset.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick;

    /// <summary>Formats Unix time as <c>seconds.nanoseconds</c> for query parameters.</summary>
    public static string Query(long nanoseconds) =>
        string.Create(CultureInfo.InvariantCulture, $"{nanoseconds / 1_000_000_000}.{nanoseconds % 1_000_000_000:D9}");
}
