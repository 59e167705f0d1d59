namespace Orchestrator.Core.Primitives;

public sealed class MonotonicClock(TimeProvider time)
{
    private readonly DateTimeOffset _startedAt = time.GetUtcNow();
    private readonly long _start = time.GetTimestamp();

    /// <summary>Only the difference between two readings of the same clock is meaningful.</summary>
    public DateTimeOffset Now => _startedAt + time.GetElapsedTime(_start);
}
