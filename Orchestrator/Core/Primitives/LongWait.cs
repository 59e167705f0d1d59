namespace Orchestrator.Core.Primitives;

/// <summary>A timer of the platform holds 49.7 days and refuses more, and people may ask for more.</summary>
public static class LongWait
{
    private static readonly TimeSpan Longest = TimeSpan.FromDays(49);

    /// <summary>What a timer can hold of it. For limits whose end is no harm to what is waited for.</summary>
    public static TimeSpan Capped(TimeSpan time) => time < Longest ? time : Longest;

    public static async Task DelayAsync(TimeSpan time, TimeProvider clock, CancellationToken ct)
    {
        for (; time > Longest; time -= Longest)
            await Task.Delay(Longest, clock, ct);
        await Task.Delay(time, clock, ct);
    }
}
