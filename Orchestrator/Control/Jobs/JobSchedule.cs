using System.Diagnostics.CodeAnalysis;
using Cronos;

namespace Orchestrator.Control.Jobs;

public sealed class JobSchedule
{
    private const int FieldsWithSeconds = 6;

    /// <summary>The first window searched for the last occurrence. It doubles with each attempt.</summary>
    private static readonly TimeSpan InitialWindow = TimeSpan.FromMinutes(1);

    private static readonly Index DayField = ^3;
    private static readonly Index WeekdayField = ^1;

    /// <summary>The job is due when any of them matches.</summary>
    private readonly CronExpression[] _expressions;
    private readonly TimeZoneInfo _zone;

    private JobSchedule(CronExpression[] expressions, TimeZoneInfo zone) =>
        (_expressions, _zone) = (expressions, zone);

    /// <summary>
    /// Whether the schedule was last advanced under a clock that was far ahead, and must continue from now. After a
    /// smaller backward clock jump it waits instead, so that no run is repeated.
    /// </summary>
    public static bool WasClockCorrected(DateTimeOffset progress, DateTimeOffset now) =>
        progress - now > TimeSpan.FromHours(1);

    /// <summary>As in crontab, day OR weekday must match. An unchanged schedule keeps its stored rule.</summary>
    /// <param name="stored">null for a new service</param>
    public static ServiceSpec WithCronSemantics(ServiceSpec spec, ServiceSpec? stored)
    {
        var fields = Fields(spec);
        return spec with
        {
            MatchesEitherDay = stored is not null && fields.SequenceEqual(Fields(stored))
                ? stored.MatchesEitherDay
                : RestrictsBothDays(fields),
        };
    }

    /// <param name="problem">the error message; empty for a job without a schedule</param>
    public static bool TryParse(ServiceSpec spec, [NotNullWhen(true)] out JobSchedule? schedule, out string problem)
    {
        var (cron, zoneName) = (ServiceOptions.Schedule.Of(spec), ServiceOptions.ScheduleTimeZone.Of(spec));
        if (TryParse(cron, zoneName, spec.MatchesEitherDay, out schedule, out problem))
            return true;
        if (problem.Length == 0)
            return false;
        var label = ZoneOf(zoneName) is null ? ServiceOptions.ScheduleTimeZone.Label : ServiceOptions.Schedule.Label;
        problem = $"label {label}: {problem}";
        return false;
    }

    /// <summary>Parses as crontab does: if both day and weekday are restricted, either may match.</summary>
    /// <param name="zoneName">empty for UTC</param>
    /// <param name="problem">empty for an empty expression</param>
    public static bool TryParse(
        string cron, string zoneName, [NotNullWhen(true)] out JobSchedule? schedule, out string problem) =>
        TryParse(cron, zoneName, matchesEitherDay: true, out schedule, out problem);

    private static TimeZoneInfo? ZoneOf(string name)
    {
        if (name.Length == 0)
            return TimeZoneInfo.Utc;
        return TimeZoneInfo.TryFindSystemTimeZoneById(name, out var zone) ? zone : null;
    }

    private static bool TryParse(
        string cron, string zoneName, bool matchesEitherDay, [NotNullWhen(true)] out JobSchedule? schedule,
        out string problem)
    {
        (schedule, problem) = (null, "");
        if (cron.Length == 0)
            return false;
        if (ZoneOf(zoneName) is not { } zone)
        {
            problem = $"time zone '{zoneName}' is unknown to this manager; expected a name such as Europe/Berlin";
            return false;
        }
        var fields = Fields(cron);
        var format = fields.Length == FieldsWithSeconds ? CronFormat.IncludeSeconds : CronFormat.Standard;
        if (!CronExpression.TryParse(cron, format, out var expression))
        {
            problem = $"'{cron}' is not a valid schedule; expected minute, hour, day, month and weekday, as in "
                + "'*/5 * * * *' or '30 2 * * MON', or a macro such as @daily";
            return false;
        }
        // Cronos requires both day fields to match, so each gets an expression of its own.
        var isSplit = matchesEitherDay && RestrictsBothDays(fields);
        schedule = new JobSchedule(isSplit ? [Without(DayField), Without(WeekdayField)] : [expression], zone);
        return true;

        CronExpression Without(Index unrestricted)
        {
            string[] copy = [.. fields];
            copy[unrestricted] = "*";
            return CronExpression.Parse(string.Join(' ', copy), format);
        }
    }

    private static string[] Fields(ServiceSpec spec) => Fields(ServiceOptions.Schedule.Of(spec));

    private static string[] Fields(string cron) => cron.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);

    /// <summary>As in cron, a field that starts with a star is unrestricted, even <c>*/2</c>.</summary>
    private static bool RestrictsBothDays(string[] fields) => fields.Length >= FieldsWithSeconds - 1
        && fields[DayField][0] is not ('*' or '?') && fields[WeekdayField][0] is not ('*' or '?');

    /// <returns>null if there is no future occurrence, as for February 30</returns>
    public DateTimeOffset? NextAfter(DateTimeOffset time) =>
        _expressions.Min(expression => expression.GetNextOccurrence(time, _zone));

    /// <returns>the last occurrence in (<paramref name="from"/>, <paramref name="to"/>], or null</returns>
    public DateTimeOffset? LastBetween(DateTimeOffset from, DateTimeOffset to)
    {
        if (!(NextAfter(from) <= to))
            return null;
        // Search backwards: a schedule may fire every second, and the cluster may have been down for a year.
        for (var window = InitialWindow; ; window *= 2)
        {
            var start = to - from <= window ? from : to - window;
            if (!(NextAfter(start) is { } last && last <= to))
                continue;
            while (NextAfter(last) is { } later && later <= to)
                last = later;
            return last;
        }
    }
}
