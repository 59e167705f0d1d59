using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Raft.Log;

namespace Orchestrator.Executable.Doctor;

/// <summary>Measures the free space and flush latency of a directory's disk, using test writes.</summary>
/// <param name="openDisk">throws <see cref="LogException"/> if the disk is unsafe to use</param>
internal sealed class DiskProbe(Func<ILogDisk> openDisk, TimeProvider time)
{
    /// <summary>The timeout for all writes together. A slower disk is reported as unresponsive.</summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private Task<TimeSpan>? _measuring;

    public async Task<DiskDiagnostics> ReadAsync(string directory, CancellationToken ct)
    {
        var diagnostics = new DiskDiagnostics { Directory = directory };
        try
        {
            var drive = new DriveInfo(directory);
            diagnostics = diagnostics with { FreeBytes = drive.AvailableFreeSpace, TotalBytes = drive.TotalSize };
            return diagnostics with { Flush = await SharedMeasurement(directory).WaitAsync(ProbeTimeout, time, ct) };
        }
        catch (Exception exception) when (exception is LogException or IOException or UnauthorizedAccessException)
        {
            return diagnostics with { Error = exception.Message };
        }
        catch (TimeoutException)
        {
            return diagnostics with { Error = $"the disk did not respond within {ProbeTimeout.TotalSeconds:0} s" };
        }
    }

    /// <summary>Concurrent callers share one measurement, so that a hung disk blocks only one thread.</summary>
    private Task<TimeSpan> SharedMeasurement(string directory)
    {
        lock (_lock)
            return _measuring = _measuring is { IsCompleted: false } ? _measuring : MeasureAsync(directory);
    }

    private async Task<TimeSpan> MeasureAsync(string directory)
    {
        await using var queue = new DiskQueue();
        var microseconds = 0.0;
        await queue.RunAsync(() => microseconds = FlushSpeed.Measure(openDisk(), directory, time));
        return TimeSpan.FromMicroseconds(microseconds);
    }
}
