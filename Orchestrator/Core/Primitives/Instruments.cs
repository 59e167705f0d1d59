using System.Diagnostics.Metrics;

namespace Orchestrator.Core.Primitives;

/// <summary>
/// Makes what the daemon counts with. Using one takes no lock and allocates nothing, so it may stand on any path. Names
/// are those that people see.
/// </summary>
/// <remarks>
/// A number that the state has already is not counted again, but read when somebody asks. Counters have no labels, and
/// histograms one at most, of few values: what has begun stays until the daemon ends. A room has all of its instruments
/// in one class, so that they are there as soon as it uses one.
/// </remarks>
public static class Instruments
{
    /// <summary>The name of every <see cref="Meter"/> of swarmnet.</summary>
    public const string MeterName = "swarmnet";

    /// <summary>Bounds in seconds: those of Docker's timers, and finer and wider ones.</summary>
    private static readonly InstrumentAdvice<double> Times = new()
    {
        HistogramBucketBoundaries =
        [
            0.0001, 0.0005, 0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 60,
        ],
    };

    /// <summary>Of the whole process.</summary>
    private static readonly Meter Own = new(MeterName);

    /// <summary>How long something takes.</summary>
    public static Histogram<double> Seconds(string name, string help) =>
        Own.CreateHistogram(name, unit: null, help, tags: null, Times);

    /// <summary>How often something has happened.</summary>
    public static Counter<long> Count(string name, string help) => Own.CreateCounter<long>(name, null, help);

    /// <summary>How many there are now: each is added when it comes and taken off when it goes.</summary>
    public static UpDownCounter<long> Present(string name, string help) =>
        Own.CreateUpDownCounter<long>(name, null, help);

    public static KeyValuePair<string, object?> Label(string name, string value) => new(name, value);
}
