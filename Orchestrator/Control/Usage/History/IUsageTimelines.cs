namespace Orchestrator.Control.Usage.History;

/// <summary>The stored history with all metrics at once, for services and nodes.</summary>
public interface IUsageTimelines : IUsageHistory
{
    /// <summary>Returns every step that overlaps the range, including an incomplete last one.</summary>
    /// <param name="from">in Unix seconds, like <paramref name="until"/></param>
    /// <param name="step">in seconds, a multiple of the finest step</param>
    UsageTimeline ReadTimeline(ulong key, long from, long until, int step);
}

/// <summary>Rows at equal intervals; null is a gap.</summary>
/// <param name="Start">in Unix seconds</param>
/// <param name="Step">in seconds</param>
public sealed record UsageTimeline(long Start, int Step, ImmutableArray<HistoryRow?> Rows)
{
    /// <summary>NaN is missing data.</summary>
    public IEnumerable<float> ValuesOf(UsageMetric metric) => Rows.Select(row => row?[metric] ?? float.NaN);
}
