namespace Orchestrator.Control.Usage;

/// <summary>A service's values are sums over its tasks, unless noted. Units: see <see cref="UsageRates"/>.</summary>
public enum UsageMetric
{
    Cpu = 0,
    Memory = 1,
    NetworkIn = 2,
    NetworkOut = 3,

    /// <summary>Per second.</summary>
    Requests = 4,

    Tasks = 5,

    /// <summary>The largest sample of any one task.</summary>
    PeakTaskCpu = 6,

    /// <summary>The largest sample of any one task.</summary>
    PeakTaskMemory = 7,

    /// <summary>The time average of the highest CPU usage among the tasks.</summary>
    BusiestTaskCpu = 8,

    /// <summary>The share of the time, from 0 to 1, in which a task was at its CPU limit.</summary>
    CpuLimited = 9,

    /// <summary>The largest memory limit of a task that was killed for lack of memory; 0 if it had none.</summary>
    OomKillLimit = 10,
}

/// <summary>Values at equal intervals. Value i covers one step from Start + i × Step; NaN is missing data.</summary>
public sealed record UsageSeries(DateTimeOffset Start, TimeSpan Step, ImmutableArray<float> Values);

/// <summary>The stored history on this manager. Reads are thread-safe, and may touch the local disk.</summary>
public interface IUsageHistory
{
    /// <summary>Returns the steps that are complete. Steps are aligned to the Unix epoch.</summary>
    /// <param name="step">a multiple of 10 s. Retention: 1 h for 10 s, 1 day for 1 min, 14 days for 5 min</param>
    UsageSeries Read(ServiceId service, UsageMetric metric, DateTimeOffset from, DateTimeOffset until, TimeSpan step);
}
