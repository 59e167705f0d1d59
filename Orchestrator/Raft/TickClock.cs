using Orchestrator.Core.Primitives;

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

    /// <summary>Returns the number of ticks that have elapsed since the last call.</summary>
    /// <param name="max">caps the result, so that a long process pause does not start several elections</param>
    public int Take(int max)
    {
        var due = (time.GetElapsedTime(_start).Ticks / _interval.Ticks) - _taken;
        _taken += due;
        return (int)Math.Min(due, max);
    }

    /// <summary>Sets the wakeup period. The tick interval does not change, so a wakeup may see several ticks.</summary>
    public void WakeEvery(TimeSpan period)
    {
        if (period != _wakePeriod)
            _timer.Change(time.UntilNext(period), period);
        _wakePeriod = period;
    }

    public void Dispose() => _timer.Dispose();
}
