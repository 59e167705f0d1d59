namespace Orchestrator.Core.Model;

/// <summary>Counts the proxy's first attempts to forward requests to tasks, and the failed ones.</summary>
public readonly record struct AttemptTally(long Attempts, long Failures)
{
    /// <summary>From 0 to 1; 0 without attempts.</summary>
    public double ErrorRate => Attempts == 0 ? 0 : Math.Min(1, (double)Failures / Attempts);

    public static AttemptTally Of(AttemptCounters? row) => row is null ? default : new(row.Attempts, row.Failures);

    public AttemptTally Plus(AttemptTally other) => new(Attempts + other.Attempts, Failures + other.Failures);

    /// <summary>The increase since an earlier reading. A counter that has decreased was reset.</summary>
    public AttemptTally Since(AttemptTally earlier) => Attempts < earlier.Attempts || Failures < earlier.Failures
        ? this
        : new(Attempts - earlier.Attempts, Failures - earlier.Failures);
}
