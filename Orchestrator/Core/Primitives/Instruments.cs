using System.Diagnostics.Metrics;

namespace Orchestrator.Core.Primitives;

/// <summary>Creates the daemon's metrics; their names are user-visible. Recording never locks or allocates.</summary>
/// <remarks>
/// Values that the state already has are read on demand instead of counted. Counters have no labels, and histograms at
/// most one of low cardinality, because a series lives until the daemon exits. Each module declares all its
/// instruments in one class, so that they all appear when the first is used.
/// </remarks>
public static class Instruments
{
    public const string MeterName = "swarmnet";

    /// <summary>Bucket bounds in seconds: Docker's, extended at both ends.</summary>
    private static readonly InstrumentAdvice<double> DurationBuckets = new()
    {
        HistogramBucketBoundaries =
        [
            0.0001, 0.0005, 0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 60,
        ],
    };

    private static readonly Meter ProcessMeter = new(MeterName);

    public static Histogram<double> DurationHistogram(string name, string help) =>
        ProcessMeter.CreateHistogram(name, unit: null, help, tags: null, DurationBuckets);

    public static Counter<long> Count(string name, string help) => ProcessMeter.CreateCounter<long>(name, null, help);

    public static UpDownCounter<long> Gauge(string name, string help) =>
        ProcessMeter.CreateUpDownCounter<long>(name, null, help);

    public static KeyValuePair<string, object?> Label(string name, string value) => new(name, value);
}
