using System.Globalization;
using Orchestrator.Model.Words;
using Orchestrator.Primitives;

namespace Orchestrator.Model;

/// <summary>What a run does that is due while another one goes on.</summary>
public enum JobOverlap
{
    /// <summary>The run starts beside the other.</summary>
    Allow = 0,

    /// <summary>The run is left out.</summary>
    Forbid = 1,

    /// <summary>The run takes the other's place.</summary>
    Replace = 2,
}

/// <summary>
/// When a job runs by itself, how much it may fail, and how long it is kept. Labels of the service say it, so that any
/// client can.
/// </summary>
public sealed record JobPolicy
{
    public const string RunMissed = "run";
    public const string SkipMissed = "skip";

    private static readonly string[] Overlaps = ["allow", "forbid", "replace"];

    /// <summary>A cron expression; empty for a job that runs when somebody says so.</summary>
    public string Schedule { get; private init; } = "";

    /// <summary>Name of the zone whose clocks the schedule means; empty for UTC.</summary>
    public string TimeZone { get; private init; } = "";

    /// <inheritdoc cref="ServiceSpec.MatchesEitherDay"/>
    public bool MatchesEitherDay { get; private init; }

    public JobOverlap Overlap { get; private init; }

    /// <summary>A run whose moment went by while no manager led is made up for, once.</summary>
    public bool MakesUpForMissed { get; private init; } = true;

    /// <summary>Tasks of a run that may fail before it is given up; null: the restart policy alone decides.</summary>
    public int? BackoffLimit { get; private init; }

    /// <summary>A job that has ended is removed after this time; of one with a schedule, what its runs left.</summary>
    public TimeSpan? TimeToLive { get; private init; }

    public static JobPolicy Of(ServiceSpec spec)
    {
        var labels = spec.Labels;
        return new JobPolicy
        {
            Schedule = labels.GetValueOrDefault(LabelNames.Schedule, "").Trim(),
            TimeZone = labels.GetValueOrDefault(LabelNames.ScheduleTimeZone, "").Trim(),
            MatchesEitherDay = spec.MatchesEitherDay,
            Overlap = (JobOverlap)Math.Max(
                0, Array.IndexOf(Overlaps, labels.GetValueOrDefault(LabelNames.ScheduleOverlap))),
            MakesUpForMissed = labels.GetValueOrDefault(LabelNames.ScheduleMissed) != SkipMissed,
            BackoffLimit = CountOf(labels.GetValueOrDefault(LabelNames.BackoffLimit)),
            TimeToLive = TimeOf(labels.GetValueOrDefault(LabelNames.TimeToLive)),
        };
    }

    /// <returns>what is wrong with a label; null when nothing is. A schedule is read elsewhere</returns>
    public static string? ProblemOf(ServiceSpec spec)
    {
        foreach (var (name, value) in spec.Labels)
        {
            var problem = name switch
            {
                LabelNames.ScheduleOverlap when !Overlaps.Contains(value) =>
                    $"unknown value '{value}', need allow, forbid or replace",
                LabelNames.ScheduleMissed when value is not (RunMissed or SkipMissed) =>
                    $"unknown value '{value}', need {RunMissed} or {SkipMissed}",
                LabelNames.BackoffLimit when CountOf(value) is null => $"'{value}' is no number of failures",
                LabelNames.TimeToLive when TimeOf(value) is null =>
                    $"'{value}' is no time: need one like 90s, 15m or 24h",
                LabelNames.Schedule or LabelNames.ScheduleTimeZone or LabelNames.ScheduleOverlap
                    or LabelNames.ScheduleMissed or LabelNames.BackoffLimit or LabelNames.TimeToLive
                    when !spec.Mode.IsJob => "only jobs have it: need mode replicated-job or global-job",
                _ => null,
            };
            if (problem is not null)
                return $"label {name}: {problem}";
        }
        return null;
    }

    private static TimeSpan? TimeOf(string? text) =>
        text is not null && DurationSyntax.TryParse(text, out var time) ? time : null;

    private static int? CountOf(string? text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count) ? count : null;
}
