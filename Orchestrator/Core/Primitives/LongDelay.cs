namespace Orchestrator.Core.Primitives;

/// <summary>Supports delays longer than the 49.7 days that a .NET timer accepts.</summary>
public static class LongDelay
{
    private static readonly TimeSpan MaxDelay = TimeSpan.FromDays(49);

    /// <summary>Clamps to the timer maximum. Use only where an early timeout is harmless.</summary>
    public static TimeSpan Capped(TimeSpan time) => time < MaxDelay ? time : MaxDelay;

    public static async Task DelayAsync(TimeSpan time, TimeProvider clock, CancellationToken ct)
    {
        for (; time > MaxDelay; time -= MaxDelay)
            await Task.Delay(MaxDelay, clock, ct);
        await Task.Delay(time, clock, ct);
    }
}
