using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>The clock of one host. Its timestamps are right, as those of a machine are; what time of day it is may be anything.</summary>
internal sealed class HostClock(Timeline time) : TimeProvider
{
    /// <summary>Units of simulated time: the managers' ticks are a quarter of it.</summary>
    public const long Second = 4 * Timeline.Tick;

    private static readonly DateTimeOffset Beginning = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>How far it is ahead.</summary>
    public TimeSpan Error { get; set; }

    /// <summary>Nobody sets it.</summary>
    public DateTimeOffset Steady => Beginning + TimeSpan.FromSeconds((double)time.Now / Second);

    public override long TimestampFrequency => Second;

    public override DateTimeOffset GetUtcNow() => Steady + Error;

    public override long GetTimestamp() => time.Now;

    public static long Units(TimeSpan time) => (long)Math.Ceiling(time.TotalSeconds * Second);
}
