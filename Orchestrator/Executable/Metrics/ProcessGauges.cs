using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Orchestrator.Executable.Metrics;

/// <summary>The daemon's own resource usage, under the standard Prometheus process metric names.</summary>
internal static class ProcessGauges
{
    public static Meter Create()
    {
        using var self = Process.GetCurrentProcess();
        var started = (self.StartTime.ToUniversalTime() - DateTime.UnixEpoch).TotalSeconds;
        var meter = new Meter(Instruments.MeterName);
        meter.CreateObservableCounter("process_cpu_seconds_total",
            static () => Environment.CpuUsage.TotalTime.TotalSeconds, null,
            "Total user and system CPU time spent in seconds.");
        meter.CreateObservableGauge("process_resident_memory_bytes", static () => Environment.WorkingSet, null,
            "Resident memory size in bytes.");
        meter.CreateObservableGauge("process_start_time_seconds", () => started, null,
            "Start time of the process since unix epoch in seconds.");
        meter.CreateObservableGauge("process_open_fds",
            static () => Directory.EnumerateFileSystemEntries("/proc/self/fd").LongCount(), null,
            "Number of open file descriptors.");
        return meter;
    }
}
