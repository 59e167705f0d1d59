namespace Orchestrator.NodeAgent.Usage;

/// <summary>Turns the successive readings of one container or host into rates.</summary>
internal sealed class CounterRates
{
    /// <summary>CPU time is accounted in ticks, so a shorter window would yield noise.</summary>
    private static readonly TimeSpan MinWindow = TimeSpan.FromMilliseconds(250);

    /// <summary>Null before the first reading.</summary>
    public ContainerStats? Last { get; private set; }

    public TimeSpan LastAt { get; private set; }

    /// <summary>Null until there are two readings, and after the CPU counter was reset.</summary>
    public UsageRates? Rates { get; private set; }

    public TimeSpan WindowStart { get; private set; }

    /// <param name="now">monotonic</param>
    public void Add(ContainerStats reading, TimeSpan now)
    {
        if (Last is not null && now - LastAt < MinWindow)
            return;
        var seconds = (now - LastAt).TotalSeconds;
        Rates = Last is not { } last || reading.CpuNanoseconds < last.CpuNanoseconds
            ? null
            : new UsageRates(
                (reading.CpuNanoseconds - last.CpuNanoseconds) / 1e9 / seconds, reading.MemoryBytes,
                // These fall when an interface is removed.
                Math.Max(0, reading.Network?.In - last.Network?.In ?? 0) / seconds,
                Math.Max(0, reading.Network?.Out - last.Network?.Out ?? 0) / seconds);
        (WindowStart, Last, LastAt) = (LastAt, reading, now);
    }

    public void Reset() => (Last, Rates) = (null, null);
}
