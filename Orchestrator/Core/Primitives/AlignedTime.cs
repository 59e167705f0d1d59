namespace Orchestrator.Core.Primitives;

/// <summary>Schedules periodic work at multiples of its period on the monotonic clock. Loops with related periods then
/// share one wakeup, which costs an idle process more than their work does.</summary>
public static class AlignedTime
{
    /// <summary>Timers use a coarse clock, so one may fire this much before the time that it was set for.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(10);

    /// <summary>The time until the next multiple of the period, apart from one that is already due.</summary>
    public static TimeSpan UntilNext(this TimeProvider time, TimeSpan period) =>
        time.UntilNext(period, time.GetTimestamp());

    /// <summary>The time from the timestamp to the next multiple of the period, apart from one that was due.</summary>
    public static TimeSpan UntilNext(this TimeProvider time, TimeSpan period, long timestamp)
    {
        var ticks = (long)((Int128)timestamp * TimeSpan.TicksPerSecond / time.TimestampFrequency);
        var remaining = period - TimeSpan.FromTicks(ticks % period.Ticks);
        return remaining <= Tolerance ? remaining + period : remaining;
    }

    public static Task WaitForNextAsync(this TimeProvider time, TimeSpan period, CancellationToken ct) =>
        Task.Delay(time.UntilNext(period), time, ct);
}
