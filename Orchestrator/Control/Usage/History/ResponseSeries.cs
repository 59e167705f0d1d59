namespace Orchestrator.Control.Usage.History;

/// <summary>
/// The errors and the latency histogram of one service, as rates. The mean of rates is the rate of a longer step, so a
/// percentile is exact at every resolution. The layout of a row is fixed: these values take two rows with keys of their
/// own, in the positions that downsampling averages.
/// </summary>
public sealed class ResponseSeries(ServiceId service)
{
    private const int Rows = 2;

    private static readonly ImmutableArray<UsageMetric> Positions =
    [
        UsageMetric.Cpu, UsageMetric.Memory, UsageMetric.NetworkIn, UsageMetric.NetworkOut, UsageMetric.Requests,
        UsageMetric.Tasks, UsageMetric.BusiestTaskCpu, UsageMetric.CpuLimited,
    ];

    private readonly MetricAccumulator[] _step = new MetricAccumulator[Rows];

    /// <returns>for each step, the rates; null is a gap</returns>
    public static ResponseRates?[] Read(ServiceId service, Func<ulong, UsageTimeline> read) =>
    [
        .. read(KeyOf(service, 0)).Rows.Zip(read(KeyOf(service, 1)).Rows, (first, second) =>
        {
            double[] values = [.. ValuesOf(first), .. ValuesOf(second)];
            return Array.Exists(values, double.IsNaN)
                ? null
                : new ResponseRates { Errors = values[0], Buckets = [.. values[1..]] };
        }),
    ];

    /// <param name="rates">null if they are unknown</param>
    public void Add(ResponseRates? rates)
    {
        for (var index = 0; rates is not null && index <= ResponseRates.BucketCount; index++)
            _step[index / Positions.Length]
                .Add(Positions[index % Positions.Length], index == 0 ? rates.Errors : rates.Bucket(index - 1));
    }

    /// <summary>Adds rows also without traffic, because downsampling drops a series that a frame lacks.</summary>
    public void EndStep(List<HistoryRow> rows)
    {
        if (rows.Count + Rows <= UsageRecorder.MaxRows)
            for (var row = 0; row < Rows; row++)
                rows.Add(_step[row].ToRow(KeyOf(service, row)));
        Array.Clear(_step);
    }

    private static ulong KeyOf(ServiceId service, int row) => StableHash.Of(service.Value, 3 + (ulong)row) & ~1UL;

    private static IEnumerable<double> ValuesOf(HistoryRow? row) =>
        Positions.Select(position => row?[position] ?? double.NaN);
}
