namespace Orchestrator.Control.Scheduling.Loads;

/// <summary>Usage as integers, so that a sum does not depend on the order of its terms.</summary>
/// <param name="Cpu">in billionths of a core</param>
/// <param name="Memory">in bytes</param>
/// <param name="In">in bytes per second</param>
/// <param name="Out">in bytes per second</param>
internal readonly record struct LoadVector(long Cpu, long Memory, long In, long Out)
{
    public const long Core = 1_000_000_000;

    /// <summary>A bound on reported values, which keeps their sums from overflowing.</summary>
    private const double Max = 1e14;

    /// <summary>Links are full duplex, so the busier direction counts.</summary>
    public long Network => Math.Max(In, Out);

    public static LoadVector Of(UsageRates rates) =>
        new(Valid(rates.Cpu * Core), Valid(rates.Memory), Valid(rates.NetworkIn), Valid(rates.NetworkOut));

    public static LoadVector operator +(LoadVector a, LoadVector b) =>
        new(a.Cpu + b.Cpu, a.Memory + b.Memory, a.In + b.In, a.Out + b.Out);

    public static LoadVector operator -(LoadVector a, LoadVector b) => new(
        Math.Max(0, a.Cpu - b.Cpu), Math.Max(0, a.Memory - b.Memory), Math.Max(0, a.In - b.In),
        Math.Max(0, a.Out - b.Out));

    public LoadVector AtLeast(LoadVector other) => this + (other - this);

    public LoadVector AtMost(LoadVector other) => this - (this - other);

    private static long Valid(double value) => value > 0 ? (long)Math.Min(value, Max) : 0;
}
