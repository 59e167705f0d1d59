namespace Orchestrator.Tests.Support.Autoscaling.Forecasting;

/// <summary>What an autoscaler sees at the end of a sampling period. A task's capacity is one core.</summary>
/// <param name="Ready">the tasks that were ready during the whole period</param>
/// <param name="CpuPerTask">of a ready task; at most 1, however high the demand is</param>
internal readonly record struct ReplaySample(TimeSpan At, int Replicas, int Ready, double CpuPerTask);

/// <param name="UnderProvisioned">minutes in which demand exceeded the capacity of the ready tasks</param>
/// <param name="AboveTarget">minutes in which their utilization exceeded the target and its tolerance of 10 %</param>
/// <param name="ReplicaHours">includes tasks that are starting</param>
internal sealed record ReplayResult(double UnderProvisioned, double AboveTarget, double ReplicaHours)
{
    public static ReplayResult Sum(IEnumerable<ReplayResult> results) => results.Aggregate((one, other) => new(
        one.UnderProvisioned + other.UnderProvisioned, one.AboveTarget + other.AboveTarget,
        one.ReplicaHours + other.ReplicaHours));
}

/// <summary>Runs a service under a given demand, with the replica count that an autoscaler chooses.</summary>
internal static class LoadReplay
{
    public const int Min = 2;
    public const int Max = 100;
    public const double Target = 0.7;
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(LoadShapes.TickSeconds);

    /// <param name="startDelay">a multiple of <see cref="Period"/></param>
    /// <param name="warmUpDays">are replayed, but not measured</param>
    public static ReplayResult Run(float[] demand, TimeSpan startDelay, int warmUpDays, Func<ReplaySample, int> scale)
    {
        var ticksPerPeriod = (int)(Period / Tick);
        var readyAt = Enumerable.Repeat(TimeSpan.Zero, Min).ToList();
        long under = 0, above = 0, replicaTicks = 0;
        for (var first = 0; first + ticksPerPeriod <= demand.Length; first += ticksPerPeriod)
        {
            var start = TimeSpan.FromTicks(Tick.Ticks * first);
            var ready = readyAt.Count;
            while (readyAt[ready - 1] > start)
                ready--;
            var used = 0.0;
            for (var tick = first; tick < first + ticksPerPeriod; tick++)
            {
                used += Math.Min(demand[tick], ready);
                if (tick < warmUpDays * LoadShapes.TicksPerDay)
                    continue;
                under += demand[tick] > ready ? 1 : 0;
                above += demand[tick] > ready * Target * 1.1 ? 1 : 0;
                replicaTicks += readyAt.Count;
            }
            var replicas = scale(new(start + Period, readyAt.Count, ready, used / ticksPerPeriod / ready));
            if (replicas < readyAt.Count)
                readyAt.RemoveRange(replicas, readyAt.Count - replicas);
            while (readyAt.Count < replicas)
                readyAt.Add(start + Period + startDelay);
        }
        return new(under * Tick.TotalMinutes, above * Tick.TotalMinutes, replicaTicks * Tick.TotalHours);
    }
}
