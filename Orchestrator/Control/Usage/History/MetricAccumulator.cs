using System.Runtime.CompilerServices;

namespace Orchestrator.Control.Usage.History;

/// <summary>Combines the values of one step: the maximum of peaks, and the mean of all other metrics.</summary>
internal struct MetricAccumulator
{
    private Values _totals;
    private Values _counts;

    /// <param name="value">NaN does not count</param>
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
