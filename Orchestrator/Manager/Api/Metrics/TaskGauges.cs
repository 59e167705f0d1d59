using System.Diagnostics.Metrics;
using static Orchestrator.Core.Primitives.Instruments;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>The resource usage of this node's tasks. Each node reports only its own.</summary>
internal sealed class TaskGauges
{
    private const double Second = 1_000_000_000;

    private readonly ApiContext _context;
    private volatile TaskResourceUsage[] _last = [];

    public TaskGauges(Meter meter, ApiContext context)
    {
        _context = context;
        meter.CreateObservableCounter("swarmnet_task_cpu_seconds_total",
            () => Each<double>(stats => stats.CpuNanoseconds / Second), null, "CPU time that the task has used");
        Add("swarmnet_task_memory_bytes", "Memory in use, without file cache", stats => stats.MemoryBytes);
        Add("swarmnet_task_memory_limit_bytes", "Memory limit of the task; not reported without a limit",
            stats => stats.MemoryLimitBytes > 0 ? stats.MemoryLimitBytes : null);
        Add("swarmnet_task_processes", "Processes of the task", stats => stats.Pids);
        Sum("swarmnet_task_read_bytes_total", "Bytes read from disk by the task", stats => stats.Disk?.In);
        Sum("swarmnet_task_written_bytes_total", "Bytes written to disk by the task", stats => stats.Disk?.Out);
        Sum("swarmnet_task_received_bytes_total",
            "Bytes received on the task's own networks", stats => stats.Network?.In);
        Sum("swarmnet_task_sent_bytes_total", "Bytes sent on the task's own networks", stats => stats.Network?.Out);

        void Add(string name, string help, Func<ContainerStats, long?> read) =>
            meter.CreateObservableGauge(name, () => Each(read), null, help);

        void Sum(string name, string help, Func<ContainerStats, long?> read) =>
            meter.CreateObservableCounter(name, () => Each(read), null, help);
    }

    /// <summary>Samples the tasks; the gauges report the last sample.</summary>
    public async Task SampleAsync(CancellationToken ct) => _last = [.. await _context.Node.ReadUsageAsync(ct)];

    private IEnumerable<Measurement<T>> Each<T>(Func<ContainerStats, T?> read)
        where T : struct
    {
        var node = Label("node", _context.Node.Engine.Hostname);
        foreach (var task in _last)
            if (read(task.Stats) is { } value)
                yield return new Measurement<T>(
                    value,
                    [.. StateGauges.LabelsOf(task.Namespace, task.ServiceName), Label("task", task.TaskName), node]);
    }
}
