namespace Orchestrator.Raft;

/// <summary>Counts elapsed ticks on the monotonic clock.</summary>
internal sealed class TickClock : IDisposable
{
    private readonly TimeProvider _time;
    private readonly TimeSpan _interval;
    private readonly long _start;
    private readonly ITimer _timer;
    private TimeSpan _wakePeriod;
    private long _taken;

    /// <param name="wake">called on another thread whenever a tick may be due</param>
    public TickClock(TimeProvider time, TimeSpan interval, Action wake)
    {
        _time = time;
        _interval = _wakePeriod = interval;
        _start = time.GetTimestamp();
        _timer = time.CreateTimer(_ => wake(), null, interval, interval);
    }

    /// <summary>
    /// Ticks since the last call. After a pause of the whole process they are capped at <paramref name="atMost"/>:
    /// enough to show that time has passed, but too few to count as several elections.
    /// </summary>
    public int Take(int atMost)
    {
        var due = (_time.GetElapsedTime(_start).Ticks / _interval.Ticks) - _taken;
        _taken += due;
        return (int)Math.Min(due, atMost);
    }

    /// <summary>Ticks are still counted at their own interval, and are then taken in batches.</summary>
    public void WakeEvery(TimeSpan period)
    {
        if (period != _wakePeriod)
            _timer.Change(period, period);
        _wakePeriod = period;
    }

    public void Dispose() => _timer.Dispose();
}
