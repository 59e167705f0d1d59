namespace Orchestrator.Control.Usage;

/// <summary>A host's usage after double exponential smoothing, for samples at irregular intervals.</summary>
/// <param name="Slope">per second</param>
internal sealed record UsageTrend(UsageRates Level, UsageRates Slope)
{
    private const double LevelSeconds = 10;
    private const double SlopeSeconds = 60;
    private const double HorizonSeconds = 20;

    /// <summary>A sudden jump looks like a steep trend, so a trend changes the level by at most this share.</summary>
    private const double MaxCorrection = 0.25;

    public UsageRates Predicted => Combine(Level, Slope, static (level, slope) =>
        level + Math.Clamp(slope * HorizonSeconds, -MaxCorrection * level, MaxCorrection * level));

    public UsageTrend After(UsageRates sample, TimeSpan elapsed)
    {
        var seconds = elapsed.TotalSeconds;
        if (seconds <= 0)
            return this;
        var level = Blend(Level, sample, 1 - Math.Exp(-seconds / LevelSeconds));
        var change = Combine(Level, level, (before, after) => (after - before) / seconds);
        return new(level, Blend(Slope, change, 1 - Math.Exp(-seconds / SlopeSeconds)));
    }

    /// <param name="weight">the weight of the new value, from 0 to 1</param>
    public static UsageRates Blend(UsageRates old, UsageRates next, double weight) =>
        Combine(old, next, (before, after) => before + (weight * (after - before)));

    private static UsageRates Combine(UsageRates first, UsageRates second, Func<double, double, double> combine) => new(
        combine(first.Cpu, second.Cpu), combine(first.Memory, second.Memory),
        combine(first.NetworkIn, second.NetworkIn), combine(first.NetworkOut, second.NetworkOut));
}
