using System.Globalization;
using System.Text;

namespace Orchestrator.Core.Primitives;

/// <summary>Go-style durations: <c>1h2m3s</c>, <c>1.5s</c>, <c>10ms</c>. The API uses nanoseconds.</summary>
public static class DurationSyntax
{
    private const long Microsecond = 1_000;
    private const long Millisecond = 1_000_000;
    private const long Second = 1_000_000_000;
    private const long Minute = 60 * Second;
    private const long Hour = 60 * Minute;
    private const long Day = 24 * Hour;
    private const string Example = "use a value such as 90s, 1m30s or 500ms";

    public static long ParseNanoseconds(string text) => Parse(text, allowsDays: false);

    /// <summary>Also accepts <c>d</c> for 24 hours. Not for stored text, which must be valid for Docker too.</summary>
    /// <returns>nanoseconds</returns>
    public static long ParseWithDays(string text) => Parse(text, allowsDays: true);

    private static long Parse(string text, bool allowsDays)
    {
        if (text is "0")
            return 0;
        if (text.StartsWith('-'))
            throw new FormatException("a duration cannot be negative");
        var remaining = text.AsSpan(text.StartsWith('+') ? 1 : 0);
        if (remaining.IsEmpty)
            throw new FormatException($"the duration is empty: {Example}");
        decimal total = 0;
        while (!remaining.IsEmpty)
            total += TakePart(ref remaining, text, allowsDays);
        return total <= long.MaxValue ? (long)total : throw TooLong();
    }

    private static FormatException TooLong() => new("the duration is longer than 292 years");

    public static bool TryParse(string text, out TimeSpan time)
    {
        try
        {
            time = TimeSpan.FromTicks(ParseNanoseconds(text) / TimeSpan.NanosecondsPerTick);
            return true;
        }
        catch (FormatException)
        {
            time = default;
            return false;
        }
    }

    private static decimal TakePart(ref ReadOnlySpan<char> remaining, string text, bool allowsDays)
    {
        var digits = remaining.IndexOfAnyExcept(DecimalText.Characters);
        if (digits < 0)
            throw new FormatException($"\"{text}\" lacks a unit (ns, us, ms, s, m, h): {Example}");
        if (!decimal.TryParse(
            remaining[..digits], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number)
            || number > long.MaxValue)
            throw new FormatException($"\"{text}\" is not a duration: {Example}");
        remaining = remaining[digits..];
        var length = remaining.IndexOfAny(DecimalText.Characters);
        var unit = length < 0 ? remaining : remaining[..length];
        remaining = remaining[unit.Length..];
        var factor = allowsDays && unit is "d" ? Day : NanosecondsOf(unit.ToString());
        return number <= (decimal)long.MaxValue / factor ? number * factor : throw TooLong();
    }

    private static long NanosecondsOf(string unit) => unit switch
    {
        "ns" => 1,
        "us" or "\u00b5s" or "\u03bcs" => Microsecond,
        "ms" => Millisecond,
        "s" => Second,
        "m" => Minute,
        "h" => Hour,
        _ => throw new FormatException($"\"{unit}\" is not a unit of time (ns, us, ms, s, m, h): {Example}"),
    };

    public static string Format(TimeSpan time) => Format(time.Ticks * TimeSpan.NanosecondsPerTick);

    /// <summary>Text that <see cref="ParseNanoseconds"/> reads back: <c>1h0m5s</c>, <c>1.5s</c>, <c>20ms</c>.</summary>
    public static string Format(long nanoseconds)
    {
        if (nanoseconds == 0)
            return "0s";
        if (nanoseconds < Microsecond)
            return nanoseconds.ToString(CultureInfo.InvariantCulture) + "ns";
        if (nanoseconds < Millisecond)
            return DecimalText.Of(nanoseconds, Microsecond) + "us";
        if (nanoseconds < Second)
            return DecimalText.Of(nanoseconds, Millisecond) + "ms";
        var text = new StringBuilder();
        if (nanoseconds >= Hour)
            text.Append(CultureInfo.InvariantCulture, $"{nanoseconds / Hour}h");
        if (nanoseconds >= Minute)
            text.Append(CultureInfo.InvariantCulture, $"{nanoseconds % Hour / Minute}m");
        return text.Append(DecimalText.Of(nanoseconds % Minute, Second)).Append('s').ToString();
    }
}
