using System.Numerics;

namespace Orchestrator.Control.Scheduling.Loads;

/// <summary>The estimated usage of one task of a service: CPU, memory, and network traffic In and Out.</summary>
/// <param name="Size">the estimate rounded to powers of two, so that similar services share a node ranking</param>
internal sealed record UsageEstimate(LoadVector Expected, LoadVector Size, bool IsMeasured)
{
    /// <summary>A cache key for <see cref="Size"/>: its four exponents, one byte each.</summary>
    public int SizeKey => (Bits(Size.Cpu) << 24) | (Bits(Size.Memory) << 16) | (Bits(Size.In) << 8) | Bits(Size.Out);

    private static int Bits(long value) => 64 - BitOperations.LeadingZeroCount((ulong)value);
}

/// <summary>Estimates the usage of tasks that have no samples of their own yet. The estimate is the measured average of
/// their service, else their reservation, else a fallback that is derived from all measured services.</summary>
/// <param name="averages">the measured usage of one task, by service</param>
/// <param name="smallest">the lowest capacity of any node, for each resource</param>
internal sealed class UsageEstimator(IReadOnlyDictionary<ServiceId, UsageRates> averages, LoadVector smallest)
{
    private const long MiB = 1 << 20;

    /// <summary>A task smaller than this fraction of the smallest node does not affect which node suits it.</summary>
    private const int NegligibleDivisor = 16;

    /// <summary>Idle tasks must add some load, or a burst of them would go to one node.</summary>
    private static readonly LoadVector Minimum = new(LoadVector.Core / 100, 8 * MiB, 0, 0);

    private static readonly LoadVector Default = new(LoadVector.Core / 10, 128 * MiB, 0, 0);

    private LoadVector? _fallback;

    public LoadVector? Measured(ServiceId service) =>
        averages.TryGetValue(service, out var rates) ? LoadVector.Of(rates).AtLeast(Minimum) : null; // per resource

    /// <summary>For a service without samples: its reservation or the fallback, up to its limits.</summary>
    public LoadVector Assumed(TaskTemplate template)
    {
        var (assumed, limits) = (Assumed(template.TotalReservations()), template.TotalLimits());
        return assumed with
        {
            Cpu = limits is { NanoCpus: > 0 } ? Math.Min(assumed.Cpu, limits.NanoCpus) : assumed.Cpu,
            Memory = limits is { MemoryBytes: > 0 } ? Math.Min(assumed.Memory, limits.MemoryBytes) : assumed.Memory,
        };
    }

    public LoadVector Assumed(NodeResources? reserved)
    {
        var fallback = _fallback ??= ComputeFallback();
        return fallback with
        {
            Cpu = reserved is { NanoCpus: > 0 } ? reserved.NanoCpus : fallback.Cpu,
            Memory = reserved is { MemoryBytes: > 0 } ? reserved.MemoryBytes : fallback.Memory,
        };
    }

    public UsageEstimate Of(SchedulingRequest request)
    {
        var measured = Measured(request.Service);
        var expected = measured ?? Assumed(request.Spec.Template);
        var size = new LoadVector(
            Round(expected.Cpu, smallest.Cpu), Round(expected.Memory, smallest.Memory),
            Round(expected.In, smallest.In), Round(expected.Out, smallest.Out));
        return new(expected, size, measured is not null);
    }

    private static long Round(long value, long capacity) =>
        value <= capacity / NegligibleDivisor ? 0 : 1L << Math.Min(50, (int)Math.Round(Math.Log2(value)));

    /// <summary>The mean of all services, plus one standard deviation as a margin.</summary>
    /// <remarks>Without the margin, a lightly loaded node would collect many unmeasured tasks, some of them large. It
    /// is bounded, or one huge service would make the estimates outweigh the measured loads.</remarks>
    private LoadVector ComputeFallback()
    {
        if (averages.Count == 0)
            return Default;
        LoadVector[] loads = [.. averages.Values.Select(LoadVector.Of)];
        return Default.AtLeast(new(
            MeanWithMargin(loads, load => load.Cpu), MeanWithMargin(loads, load => load.Memory),
            MeanWithMargin(loads, load => load.In), MeanWithMargin(loads, load => load.Out)));
    }

    private long MeanWithMargin(LoadVector[] loads, Func<LoadVector, long> resource)
    {
        var (sum, squares) = (Int128.Zero, Int128.Zero);
        foreach (var value in loads.Select(resource))
            (sum, squares) = (sum + value, squares + Math.BigMul(value, value));
        var mean = (double)sum / loads.Length;
        var deviation = Math.Sqrt(Math.Max(0, ((double)squares / loads.Length) - (mean * mean)));
        return (long)Math.Max(mean, Math.Min(mean + deviation, resource(smallest) / NegligibleDivisor));
    }
}
