namespace Orchestrator.NodeAgent.Runtime;

/// <summary>Docker's health rules: failures in the start period do not count; a success ends it. Immutable.</summary>
public sealed record HealthTracker(HealthCheck Rules, DateTimeOffset StartedAt)
{
    private const int DefaultRetries = 3;

    public ContainerHealth Health { get; private init; } = ContainerHealth.Starting;

    public bool HasSucceeded { get; private init; }

    /// <summary>Consecutive successes that make it healthy.</summary>
    public int RequiredSuccesses { get; init; } = 1;

    /// <summary>The current run of successes, up to <see cref="RequiredSuccesses"/>.</summary>
    public int Successes { get; private init; }

    private int Failures { get; init; }

    public bool IsInStartPeriod(DateTimeOffset now) => !HasSucceeded && now < StartedAt + Rules.StartPeriod;

    public HealthTracker After(bool succeeded, DateTimeOffset now)
    {
        if (succeeded && Successes + 1 < RequiredSuccesses)
            return this with { Successes = Successes + 1, Failures = 0 };
        if (succeeded)
            return this with
            {
                Health = ContainerHealth.Healthy, HasSucceeded = true, Successes = RequiredSuccesses, Failures = 0,
            };
        if (IsInStartPeriod(now))
            return this with { Successes = 0 };
        var isExhausted = Failures + 1 >= (Rules.Retries > 0 ? Rules.Retries : DefaultRetries);
        return this with
        {
            Health = isExhausted ? ContainerHealth.Unhealthy : Health, Successes = 0, Failures = Failures + 1,
        };
    }
}
