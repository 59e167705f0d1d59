using Orchestrator.Control.Usage.History;

namespace Orchestrator.Control.Usage.Recommending;

/// <summary>The observed usage of one task of a service, in cores and bytes.</summary>
/// <param name="Duration">the time for which running tasks were sampled</param>
public sealed record ObservedUsage(TimeSpan Duration)
{
    private const int Day = 24 * 3600;

    /// <summary>The 90th percentile of the busiest task's use.</summary>
    public double Cpu { get; init; }

    public double PeakCpu { get; init; }

    /// <summary>The share of the time in which a task was at its CPU limit.</summary>
    public double CpuLimited { get; init; }

    /// <summary>The 90th percentile of the daily peaks.</summary>
    public double Memory { get; init; }

    public double PeakMemory { get; init; }

    /// <summary>The largest memory limit of a task that was killed for lack of memory: 0 if it had no limit, and
    /// null if no task was killed.</summary>
    public double? OomKillLimit { get; init; }

    public static ObservedUsage Of(UsageTimeline timeline)
    {
        var sampled = Finite(timeline.ValuesOf(UsageMetric.PeakTaskMemory));
        var kills = Finite(timeline.ValuesOf(UsageMetric.OomKillLimit));
        var dailyPeaks = timeline.ValuesOf(UsageMetric.PeakTaskMemory).Reverse().Chunk(Day / timeline.Step)
            .Select(day => day.Max());
        return new(TimeSpan.FromSeconds((long)sampled.Length * timeline.Step))
        {
            Cpu = Percentile90(timeline.ValuesOf(UsageMetric.BusiestTaskCpu)),
            PeakCpu = Finite(timeline.ValuesOf(UsageMetric.PeakTaskCpu)).DefaultIfEmpty().Max(),
            CpuLimited = Finite(timeline.ValuesOf(UsageMetric.CpuLimited)).DefaultIfEmpty().Average(),
            Memory = Percentile90(dailyPeaks),
            PeakMemory = sampled.DefaultIfEmpty().Max(),
            OomKillLimit = kills.Length > 0 ? kills.Max() : null,
        };
    }

    private static float[] Finite(IEnumerable<float> values) => [.. values.Where(float.IsFinite)];

    /// <summary>By nearest rank.</summary>
    private static double Percentile90(IEnumerable<float> values)
    {
        var sorted = Finite(values);
        Array.Sort(sorted);
        return sorted.Length == 0 ? 0 : sorted[(((sorted.Length * 9) + 9) / 10) - 1];
    }
}
