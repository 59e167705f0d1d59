namespace Orchestrator.Client.Rendering;

/// <summary>Formats durations in words, as docker does.</summary>
public static class Ages
{
    private const int HoursPerDay = 24;

    public static string Describe(TimeSpan age)
    {
        var seconds = (long)Math.Max(0, age.TotalSeconds);
        var hours = (long)Math.Round(Math.Max(0, age.TotalHours), MidpointRounding.AwayFromZero);
        return seconds switch
        {
            0 => "Less than a second",
            1 => "1 second",
            < 60 => $"{seconds} seconds",
            < 120 => "About a minute",
            < 3600 => $"{seconds / 60} minutes",
            _ when hours == 1 => "About an hour",
            _ when hours < 2 * HoursPerDay => $"{hours} hours",
            _ when hours < 14 * HoursPerDay => $"{hours / HoursPerDay} days",
            _ when hours < 60 * HoursPerDay => $"{hours / HoursPerDay / 7} weeks",
            _ when hours < 730 * HoursPerDay => $"{hours / HoursPerDay / 30} months",
            _ => $"{hours / HoursPerDay / 365} years",
        };
    }

    /// <summary><c>5 seconds ago</c>; empty for an unset time.</summary>
    public static string Ago(DateTimeOffset time, DateTimeOffset now) =>
        time.Year <= 1 ? "" : Describe(now - time).ToLowerInvariant() + " ago";
}
