using System.Runtime.CompilerServices;

namespace Orchestrator.Control.Usage.History;

/// <summary>Aggregates the samples of one time step: the maximum for peak metrics, the mean for all others.</summary>
internal struct MetricAccumulator
{
    private Values _totals;
    private Values _counts;

    public void Add(UsageMetric metric, double value)
    {
        if (!double.IsFinite(value))
            return;
        var i = (int)metric;
        if (metric is UsageMetric.PeakTaskCpu or UsageMetric.PeakTaskMemory or UsageMetric.OomKillLimit)
            (_totals[i], _counts[i]) = (Math.Max(_totals[i], (float)value), 1);
        else
            (_totals[i], _counts[i]) = (_totals[i] + (float)value, _counts[i] + 1);
    }

    public readonly HistoryRow ToRow(ulong key)
    {
        Span<float> values = stackalloc float[HistoryRow.Metrics];
        for (var i = 0; i < values.Length; i++)
            values[i] = _counts[i] == 0 ? float.NaN : _totals[i] / _counts[i];
        return HistoryRow.Of(key, values);
    }

    [InlineArray(HistoryRow.Metrics)]
    private struct Values
    {
        private float _first;
    }
}
