using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>A host's clock. Monotonic timestamps are exact; the wall clock may be skewed by any amount.</summary>
internal sealed class HostClock(Timeline time) : TimeProvider
{
    /// <summary>One second in simulated time units. A Raft tick is a quarter of a second.</summary>
    public const long Second = 4 * Timeline.Tick;

    private static readonly DateTimeOffset Beginning = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>How far the wall clock is ahead.</summary>
    public TimeSpan Error { get; set; }

    /// <summary>The time without skew.</summary>
    public DateTimeOffset Steady => Beginning + TimeSpan.FromSeconds((double)time.Now / Second);

    public override long TimestampFrequency => Second;

    public override DateTimeOffset GetUtcNow() => Steady + Error;

    public override long GetTimestamp() => time.Now;

    public static long Units(TimeSpan time) => (long)Math.Ceiling(time.TotalSeconds * Second);
}
