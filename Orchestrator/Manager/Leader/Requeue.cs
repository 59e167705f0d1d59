namespace Orchestrator.Manager.Leader;

/// <summary>When a <see cref="WatchLoop"/> runs its next step: as soon as one of these conditions holds.</summary>
/// <param name="OnChange">whether a change needs a step; called between steps</param>
/// <param name="OnCompletion">tasks whose completion needs a step; the loop does not observe their exceptions</param>
internal sealed record Requeue(
    TimeSpan? After = null, Func<StateChange, bool>? OnChange = null, IEnumerable<Task>? OnCompletion = null)
{
    /// <summary>The step has failed, and is repeated with a backoff.</summary>
    public static Requeue Retry { get; } = new() { IsRetry = true };

    public bool IsRetry { get; private init; }
}
