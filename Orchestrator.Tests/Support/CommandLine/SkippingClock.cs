namespace Orchestrator.Tests.Support.CommandLine;

/// <summary>
/// Time passes only when the command sleeps, and then at once. For scripted daemons: one that works in real time would
/// miss the command's time limits, and needs <see cref="QuickClock"/>.
/// </summary>
internal sealed class SkippingClock : TimeProvider
{
    private readonly FakeTimeProvider time = new();

    public TimeSpan Elapsed { get; private set; }

    /// <summary>Called with the duration of each sleep, to let a simulated cluster work meanwhile.</summary>
    public Action<TimeSpan> OnSleep { get; init; } = _ => { };

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Elapsed.Ticks;

    public override DateTimeOffset GetUtcNow() => QuickClock.Start + Elapsed;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = time.CreateTimer(callback, state, dueTime, period);
        // The state of a delay is its task; that of a timeout is its token source.
        if (state is Task)
        {
            Elapsed += dueTime;
            OnSleep(dueTime);
            time.Advance(dueTime);
        }
        return timer;
    }
}
