namespace Orchestrator.Core.Primitives;

/// <summary>Exponential delays with jitter, as a pure function of the attempt and a random number.</summary>
/// <param name="Cap">no delay is longer than this, jitter included</param>
/// <param name="Jitter">the largest fraction by which a delay is randomly shortened, 0..1</param>
public readonly record struct Backoff(TimeSpan First, TimeSpan Cap, double Jitter = 0.25)
{
    private const int MaxDoublings = 30;

    /// <param name="random">a random number in [0, 1)</param>
    /// <param name="failures">consecutive failures so far, 1 or more</param>
    public TimeSpan Delay(int failures, double random)
    {
        Invariant.Require(failures >= 1, "backoff counts failures from 1");
        var full = Math.Min(First.Ticks * Math.Pow(2, Math.Min(failures - 1, MaxDoublings)), Cap.Ticks);
        return TimeSpan.FromTicks((long)(full * (1 - (Jitter * random))));
    }
}
