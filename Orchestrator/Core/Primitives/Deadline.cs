namespace Orchestrator.Core.Primitives;

/// <summary>Cancels with the caller's token or on timeout, whichever comes first.</summary>
public sealed class Deadline : IDisposable
{
    private readonly CancellationTokenSource _timer;
    private readonly CancellationTokenSource _linked;

    public Deadline(TimeSpan time, TimeProvider clock, CancellationToken caller)
    {
        _timer = new CancellationTokenSource(LongDelay.Capped(time), clock);
        _linked = CancellationTokenSource.CreateLinkedTokenSource(_timer.Token, caller);
    }

    public CancellationToken Token => _linked.Token;

    /// <summary>The time has run out. The caller's cancellation does not set this.</summary>
    public bool HasExpired => _timer.IsCancellationRequested;

    /// <summary>Sets a new time limit, counted from now. Has no effect after the time has run out.</summary>
    public void Restart(TimeSpan time) => _timer.CancelAfter(LongDelay.Capped(time));

    /// <summary>Lifts the time limit until the next <see cref="Restart"/>.</summary>
    public void Suspend() => _timer.CancelAfter(Timeout.InfiniteTimeSpan);

    public void Dispose()
    {
        _linked.Dispose();
        _timer.Dispose();
    }
}
