namespace Orchestrator.Core.Primitives;

/// <summary>Supports delays longer than the 49.7 days that a .NET timer accepts.</summary>
public static class LongWait
{
    private static readonly TimeSpan Longest = TimeSpan.FromDays(49);

    /// <summary>Clamps to the timer maximum. Use only where an early timeout is harmless.</summary>
    public static TimeSpan Capped(TimeSpan time) => time < Longest ? time : Longest;

    public static async Task DelayAsync(TimeSpan time, TimeProvider clock, CancellationToken ct)
    {
        for (; time > Longest; time -= Longest)
            await Task.Delay(Longest, clock, ct);
        await Task.Delay(time, clock, ct);
    }
}
