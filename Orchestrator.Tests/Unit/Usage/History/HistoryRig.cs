using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Usage;
using Orchestrator.Control.Usage.History;
using Orchestrator.Manager.Usage.History;

namespace Orchestrator.Tests.Unit.Usage.History;

/// <summary>One manager's history in a temporary directory.</summary>
internal sealed class HistoryRig : IDisposable
{
    public static readonly ServiceId Web = new("web");

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("history");
    private readonly TimeProvider _time;

    public HistoryRig(TimeProvider time)
    {
        _time = time;
        Store = Open();
    }

    public HistoryStore Store { get; private set; }

    public string Folder => Path.Combine(_root.FullName, "history");

    public long FreeBytes { get; set; } = 1L << 40;

    public static HistoryRow Row(ulong key, params (UsageMetric Metric, double Value)[] known)
    {
        var values = new float[HistoryRow.Metrics];
        Array.Fill(values, float.NaN);
        foreach (var (metric, value) in known)
            values[(int)metric] = (float)value;
        return HistoryRow.Of(key, values);
    }

    public void Add(HistoryTier tier, long start, double cpu) =>
        Store.Append(tier, start, [Row(HistoryRow.KeyOf(Web), (UsageMetric.Cpu, cpu))]);

    public float[] Cpu(long from, long until, int step) =>
        [.. Store.ReadTimeline(HistoryRow.KeyOf(Web), from, until, step).ValuesOf(UsageMetric.Cpu)];

    public void Restart(Action? whileDown = null)
    {
        Store.Dispose();
        whileDown?.Invoke();
        Store = Open();
    }

    public void Dispose()
    {
        Store.Dispose();
        _root.Delete(recursive: true);
    }

    private HistoryStore Open() => new(Folder, _time, NullLogger.Instance)
    {
        MeasureDisk = _ => new DiskSpace(1L << 41, FreeBytes, 0, 0),
    };
}
