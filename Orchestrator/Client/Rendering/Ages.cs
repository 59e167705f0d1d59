namespace Orchestrator.Client.Rendering;

/// <summary>Formats durations in words, as docker does.</summary>
public static class Ages
{
    public static string Describe(TimeSpan age)
    {
        var seconds = (long)Math.Max(0, age.TotalSeconds);
        var hours = (long)Math.Round(Math.Max(0, age.TotalHours), MidpointRounding.AwayFromZero);
        var days = hours / TimeSpan.HoursPerDay;
        return seconds switch
        {
            0 => "Less than a second",
            1 => "1 second",
            < 60 => $"{seconds} seconds",
            < 120 => "About a minute",
            < 3600 => $"{seconds / 60} minutes",
            _ when hours == 1 => "About an hour",
            _ when days < 2 => $"{hours} hours",
            _ when days < 14 => $"{days} days",
            _ when days < 60 => $"{days / 7} weeks",
            _ when days < 730 => $"{days / 30} months",
            _ => $"{days / 365} years",
        };
    }

    /// <summary><c>5 seconds ago</c>; empty for an unset time.</summary>
    public static string Ago(DateTimeOffset time, DateTimeOffset now) =>
        time.Year <= 1 ? "" : Describe(now - time).ToLowerInvariant() + " ago";
}
