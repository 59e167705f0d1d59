using Microsoft.Extensions.Logging;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Leader;

namespace Orchestrator.Manager.Problems;

/// <summary>On the leader: detects cluster problems, and stores those that persist, which emits their events.</summary>
internal sealed class ProblemLoop(
    StateStore store, IProposer proposer, IManagerGroup group, TimeProvider time, ILogger logger)
{
    /// <summary>Limits CPU use: a check first pauses for this multiple of the previous check's duration.</summary>
    private const int PauseFactor = 30;

    private static readonly TimeSpan Debounce = TimeSpan.FromSeconds(2);

    /// <summary>Checks are also periodic, because expiries and manager disconnects do not change the state.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly ProblemDebouncer _debouncer = new();
    private TimeSpan _lastDuration;

    public Task RunAsync(CancellationToken ct) =>
        new WatchLoop("problems", store, time, logger) { Debounce = Debounce }.RunAsync(StepAsync, ct);

    private async Task<Requeue> StepAsync(CancellationToken ct)
    {
        if (_lastDuration * PauseFactor > Debounce)
            await Task.Delay(TimeSpans.Min(_lastDuration * PauseFactor, Interval), time, ct);
        var (state, now, start) = (store.Current, time.GetUtcNow(), time.GetTimestamp());
        // A leader that sees no quorum is about to step down.
        var problems = ClusterProblems.Of(state, group.Status, now).RemoveAll(item => item.Kind == ProblemKind.Quorum);
        var (changes, due) = _debouncer.Decide(state, problems, now);
        _lastDuration = time.GetElapsedTime(start);
        var transaction = new Transaction { Changes = changes, At = now };
        if (!changes.IsEmpty && !(await proposer.ProposeAsync(transaction, ct)).Accepted)
            return Requeue.Retry;
        return new(due - now < Interval ? due - now : Interval, static _ => true);
    }
}
