using System.Globalization;

namespace Orchestrator.Client.Syntax;

/// <summary>Parses a time: <c>10m</c> (ago), <c>2026-11-20T17:00:00Z</c>, or Unix seconds.</summary>
public static class TimeSyntax
{
    private static readonly string[] Formats =
    [
        "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", "yyyy-MM-dd'T'HH:mmK", "yyyy-MM-dd'T'HHK", "yyyy-MM-ddK",
    ];

    /// <summary>Returns the API's format: Unix seconds with an optional fraction.</summary>
    public static string ParseSince(string text, DateTimeOffset now)
    {
        if (text.Length > 0 && text.AsSpan().IndexOfAnyExcept(DecimalText.Characters) < 0
            && decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out _))
            return text;
        if (DateTimeOffset.TryParseExact(
            text, Formats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeLocal, out var time))
            return Format(time);
        return Format(now - TimeSpan.FromTicks(ParseAge(text) / TimeSpan.NanosecondsPerTick));
    }

    private static long ParseAge(string text)
    {
        try
        {
            var age = DurationSyntax.ParseNanoseconds(text);
            return age <= TimeSpan.TicksPerDay * TimeSpan.NanosecondsPerTick * 36500L ? age
                : throw new FormatException("the duration is longer than 100 years");
        }
        catch (FormatException)
        {
            throw new FormatException(
                $"\"{text}\" is not a valid time: write it like 10m, 2026-11-20T17:00:00Z or Unix seconds");
        }
    }

    private static string Format(DateTimeOffset time)
    {
        var nanoseconds = time.UtcTicks % TimeSpan.TicksPerSecond * TimeSpan.NanosecondsPerTick;
        return string.Create(CultureInfo.InvariantCulture, $"{time.ToUnixTimeSeconds()}.{nanoseconds:D9}");
    }
}
