namespace Orchestrator.Raft;

/// <summary>Counts elapsed ticks on the monotonic clock.</summary>
/// <param name="wake">called on another thread whenever a tick may be due</param>
internal sealed class TickClock(TimeProvider time, TimeSpan interval, Action wake) : IDisposable
{
    private readonly TimeSpan _interval = interval;
    private readonly long _start = time.GetTimestamp();
    private readonly ITimer _timer = time.CreateTimer(_ => wake(), null, interval, interval);
    private TimeSpan _wakePeriod = interval;
    private long _taken;

    /// <summary>Ticks since the last call.</summary>
    /// <param name="max">after a process pause: enough to show elapsed time, too few for several elections</param>
    public int Take(int max)
    {
        var due = (time.GetElapsedTime(_start).Ticks / _interval.Ticks) - _taken;
        _taken += due;
        return (int)Math.Min(due, max);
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
