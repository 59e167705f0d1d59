using System.Globalization;
using System.Text.RegularExpressions;

namespace Orchestrator.Core.Primitives;

/// <summary>Parses a time: an age such as <c>10m</c> or <c>2d</c>, a date with an optional time of day and offset, or
/// Unix seconds.</summary>
public static partial class TimeSyntax
{
    /// <summary>The accepted forms, for help and errors.</summary>
    public const string Examples = "10m, 2d, '2027-01-04 03:00', 2027-01-04T03:00:00Z or Unix seconds";

    /// <param name="zone">applies to a date without an offset</param>
    /// <exception cref="FormatException">the text is not a time</exception>
    public static DateTimeOffset Parse(string text, DateTimeOffset now, TimeZoneInfo zone)
    {
        try
        {
            if (decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds))
                return DateTimeOffset.UnixEpoch.AddTicks(TicksOf(seconds));
            return Date().Match(text) is { Success: true } date
                ? Parse(date.Groups, zone)
                : now.AddTicks(-DurationSyntax.ParseWithDays(text) / TimeSpan.NanosecondsPerTick);
        }
        catch (Exception e) when (e is FormatException or ArgumentException or OverflowException)
        {
            throw new FormatException($"\"{text}\" is not a valid time: write it like {Examples}");
        }
    }

    /// <summary>Like <see cref="Parse(string, DateTimeOffset, TimeZoneInfo)"/>, in the API's format.</summary>
    /// <returns>Unix seconds with an optional fraction</returns>
    public static string ToUnixSeconds(string text, DateTimeOffset now, TimeZoneInfo zone)
    {
        var time = Parse(text, now, zone);
        if (!text.AsSpan().ContainsAnyExcept(DecimalText.Characters))
            return text;
        // The API has no negative times, and reads 0 as no limit.
        var ticks = Math.Max(TimeSpan.TicksPerSecond, (time - DateTimeOffset.UnixEpoch).Ticks);
        var (seconds, fraction) = Math.DivRem(ticks, TimeSpan.TicksPerSecond);
        return string.Create(CultureInfo.InvariantCulture, $"{seconds}.{fraction * TimeSpan.NanosecondsPerTick:D9}");
    }

    private static DateTimeOffset Parse(GroupCollection parts, TimeZoneInfo zone)
    {
        var time = new DateTime(
            Number("year"), Number("month"), Number("day"), Number("hour"), Number("minute"), Number("second"),
            DateTimeKind.Unspecified);
        var offset = parts["zone"].Success
            ? new TimeSpan(Number("hours"), Number("minutes"), 0) * (parts["sign"].Value == "-" ? -1 : 1)
            : zone.GetUtcOffset(time);
        var fraction = decimal.Parse($"0{parts["fraction"].Value}", CultureInfo.InvariantCulture);
        return new DateTimeOffset(time, offset).AddTicks(TicksOf(fraction));

        int Number(string name) => parts[name].Success ? int.Parse(parts[name].Value, CultureInfo.InvariantCulture) : 0;
    }

    private static long TicksOf(decimal seconds) => (long)(seconds * TimeSpan.TicksPerSecond);

    [GeneratedRegex(
        @"^(?<year>\d{4})-(?<month>\d\d)-(?<day>\d\d)"
        + @"([T ](?<hour>\d\d?)(:(?<minute>\d\d)(:(?<second>\d\d)(?<fraction>\.\d{1,9})?)?)?)?"
        + @"(?<zone> ?(Z|UTC|(?<sign>[+-])(?<hours>\d\d?):?(?<minutes>[0-5]\d)))?\z",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Date();
}
