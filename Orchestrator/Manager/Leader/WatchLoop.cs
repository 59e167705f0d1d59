using Microsoft.Extensions.Logging;

namespace Orchestrator.Manager.Leader;

/// <summary>Runs a controller's reconcile step on store changes and timers. No change during a step is lost.</summary>
internal sealed partial class WatchLoop(string name, StateStore store, TimeProvider time, ILogger logger)
{
    private static readonly Backoff Retry = new(TimeSpan.FromMilliseconds(250), TimeSpan.FromSeconds(10), Jitter: 0);

    private IAsyncEnumerator<StateChange>? _watch;
    private Task? _nextChange;

    /// <summary>The delay between a change and its step, for steps that scan a table that changes often.</summary>
    public TimeSpan Debounce { get; init; }

    /// <summary>Repeats the step until cancelled, also if its proposal throws. Call this method only once.</summary>
    /// <exception cref="ProposalException">the Raft log has shut down</exception>
    public async Task RunAsync(Func<CancellationToken, Task<Requeue>> step, CancellationToken ct)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        await using var watch = _watch = store.WatchAsync(after: 0, lifetime.Token).GetAsyncEnumerator(lifetime.Token);
        try
        {
            for (var failures = 0; ;)
            {
                var requeue = Requeue.Retry;
                try
                {
                    requeue = await step(lifetime.Token);
                }
                catch (ProposalException e) when (e.Failure != ProposalFailure.ShuttingDown)
                {
                    LogNotWritten(logger, name, e.Message);
                }
                failures = requeue.IsRetry ? failures + 1 : 0;
                if (await WaitAsync(requeue.IsRetry ? new(Retry.Delay(failures, 0)) : requeue, ct))
                    await Task.Delay(Debounce, time, ct);
            }
        }
        finally
        {
            // An enumerator must not be disposed during MoveNextAsync. This also cancels work that steps started.
            await lifetime.CancelAndWaitAsync(_nextChange ?? Task.CompletedTask);
        }
    }

    /// <summary>Proposes changes without throwing on failure, so that a step can still propose other ones.</summary>
    /// <returns>false if the changes are empty, were rejected, or may have been lost</returns>
    public async Task<bool> TryProposeAsync(IProposer proposer, ImmutableArray<Change> changes, CancellationToken ct)
    {
        try
        {
            return !changes.IsEmpty && (await proposer.ProposeAsync(
                new Transaction { Changes = changes, At = time.GetUtcNow() }, ct)).Accepted;
        }
        catch (ProposalException e) when (e.Failure != ProposalFailure.ShuttingDown)
        {
            LogNotWritten(logger, name, e.Message);
            await Task.Delay(Retry.First, time, ct);
            return false;
        }
    }

    /// <returns>whether the wait ended with a change that the step watches</returns>
    private async Task<bool> WaitAsync(Requeue requeue, CancellationToken ct)
    {
        using var timer = CancellationTokenSource.CreateLinkedTokenSource(ct);
        List<Task> wakeups = [.. requeue.OnCompletion ?? []]; // the completion of any of these tasks ends the wait
        if (requeue.After is { } delay)
            wakeups.Add(Task.Delay(delay > TimeSpan.Zero ? LongDelay.Capped(delay) : TimeSpan.Zero, time, timer.Token));
        else if (requeue.OnChange is null)
            wakeups.Add(Task.Delay(Timeout.InfiniteTimeSpan, time, timer.Token));
        // Once started, the watch is always read: an unread change would keep its snapshot in memory.
        if (requeue.OnChange is not null)
            _nextChange ??= _watch!.MoveNextAsync().AsTask();
        var hasChanged = false;
        do
        {
            await Task.WhenAny(_nextChange is null ? wakeups : [_nextChange, .. wakeups]);
            ct.ThrowIfCancellationRequested();
            if (_nextChange is not { IsCompleted: true })
                break;
            await _nextChange;
            hasChanged = requeue.OnChange is { } isRelevant && isRelevant(_watch!.Current);
            _nextChange = _watch!.MoveNextAsync().AsTask();
        }
        while (!hasChanged && !wakeups.Exists(wakeup => wakeup.IsCompleted));
        await timer.CancelAsync();
        return hasChanged;
    }

    [LoggerMessage(LogLevel.Warning, "{Loop}: a change could not be written, retrying: {Why}")]
    private static partial void LogNotWritten(ILogger logger, string loop, string why);
}
