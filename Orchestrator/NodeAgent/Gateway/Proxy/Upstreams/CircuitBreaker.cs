namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>Ejects one task from load balancing after consecutive failures, like Envoy's outlier detection.</summary>
internal sealed class CircuitBreaker(long ticksPerSecond)
{
    private int _failures;

    /// <summary>The timestamp from which one trial request is admitted (half-open); 0 while not ejected.</summary>
    private long _trialAt;

    /// <summary>The duration of the current ejection, in timestamp ticks.</summary>
    private long _ejectionTicks;
    private long _ejectedAt;

    public bool IsEjected => Volatile.Read(ref _trialAt) != 0;

    /// <summary>The last ejection was for a connection failure, so a bad request cannot have caused it.</summary>
    public bool IsUnreachable { get; private set; }

    public bool Admits(long now) => Volatile.Read(ref _trialAt) <= now;

    /// <summary>Postpones the next trial, so that a hanging task receives only one request in each period.</summary>
    public void OnChosen(long now)
    {
        var due = Volatile.Read(ref _trialAt);
        if (due != 0 && due <= now)
            Interlocked.CompareExchange(ref _trialAt, now + _ejectionTicks, due);
    }

    public void RecordSuccess()
    {
        if (_failures != 0)
            (_failures, _ejectionTicks, _trialAt) = (0, 0, 0);
    }

    /// <returns>whether the failures warrant an ejection</returns>
    public bool RecordFailure(HttpPolicy policy) =>
        Interlocked.Increment(ref _failures) >= policy.EjectAfter && policy.EjectAfter > 0;

    /// <param name="isUnreachable">the task is probably still starting, so back off exponentially from 1 s</param>
    public void Eject(TimeSpan time, bool isUnreachable, long now)
    {
        IsUnreachable = isUnreachable;
        var maxTicks = (long)(time.TotalSeconds * ticksPerSecond);
        if (!isUnreachable)
            _ejectionTicks = maxTicks;
        else if (!IsEjected || _ejectionTicks == 0)
            _ejectionTicks = Math.Min(maxTicks, ticksPerSecond); // the first ejection lasts one second
        else if (now - _ejectedAt >= _ejectionTicks)
            _ejectionTicks = Math.Min(maxTicks, _ejectionTicks * 2); // a trial request has failed
        else
            return; // a failure within the current ejection does not extend it
        _ejectedAt = now;
        Volatile.Write(ref _trialAt, now + _ejectionTicks);
    }
}
