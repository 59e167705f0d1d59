using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>The accumulated values of one instrument since startup. Thread-safe.</summary>
internal sealed class InstrumentTotals(Instrument instrument)
{
    private readonly IReadOnlyList<double> _bounds =
        (instrument as Histogram<double>)?.Advice?.HistogramBucketBoundaries ?? [];

    private readonly ConcurrentDictionary<string, Series> _labelled = new(StringComparer.Ordinal);
    private Series? _unlabelled;

    public string Name => instrument.Name;

    /// <param name="labels">none for a counter, one at most for a histogram</param>
    public void Add(double value, ReadOnlySpan<KeyValuePair<string, object?>> labels)
    {
        var series = labels.IsEmpty ? _unlabelled ?? CreateUnlabelled() : Of(labels[0]);
        series.Add(value, BucketOf(value));
    }

    /// <summary>A counter is exported even at zero, so that its first increment is visible.</summary>
    public void Write(MetricText text)
    {
        if (instrument is not Histogram<double>)
        {
            text.Add(instrument, _unlabelled?.Sum ?? 0, []);
            return;
        }
        var help = instrument.Description ?? "";
        if (_unlabelled is { } unlabelled)
            text.AddHistogram(Name, help, _bounds, unlabelled.Counts, unlabelled.Sum, unlabelled.Labels);
        foreach (var (_, series) in _labelled.OrderBy(pair => pair.Key, StringComparer.Ordinal))
            text.AddHistogram(Name, help, _bounds, series.Counts, series.Sum, series.Labels);
    }

    private Series CreateUnlabelled() =>
        Interlocked.CompareExchange(ref _unlabelled, new Series([], _bounds.Count + 1), null) ?? _unlabelled;

    private Series Of(KeyValuePair<string, object?> label)
    {
        var value = label.Value as string ?? "";
        return _labelled.TryGetValue(value, out var known)
            ? known
            : _labelled.GetOrAdd(value, new Series([label], _bounds.Count + 1));
    }

    private int BucketOf(double value)
    {
        var index = 0;
        while (index < _bounds.Count && value > _bounds[index])
            index++;
        return index;
    }

    private sealed class Series(KeyValuePair<string, object?>[] labels, int buckets)
    {
        private readonly long[] _counts = new long[buckets];
        private double _sum;

        public KeyValuePair<string, object?>[] Labels => labels;

        public long[] Counts => [.. _counts];

        public double Sum => Volatile.Read(ref _sum);

        public void Add(double value, int bucket)
        {
            Interlocked.Increment(ref _counts[bucket]);
            for (var before = Sum; ;)
            {
                var found = Interlocked.CompareExchange(ref _sum, before + value, before);
                if (found.Equals(before))
                    return;
                before = found;
            }
        }
    }
}
