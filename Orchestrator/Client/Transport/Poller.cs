namespace Orchestrator.Client.Transport;

/// <summary>Polls the cluster while a command waits.</summary>
/// <remarks>A transient error (an outage) is retried, as the cluster's work outlives an election or a daemon restart.
/// A command sends its first request outside the poller, so that a wrong address fails at once.</remarks>
internal sealed class Poller(TimeProvider clock, TimeSpan interval, Action<string>? report = null)
{
    /// <summary>Covers the reboot of the only manager.</summary>
    private static readonly TimeSpan OutageLimit = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan OutageInterval = TimeSpan.FromSeconds(1);

    private readonly long _start = clock.GetTimestamp();

    /// <summary>Null unless the last poll failed.</summary>
    private CliException? _outage;

    public TimeSpan? MaxInterval { get; init; }

    /// <summary>A timeout that is checked between polls, so it cancels no request. Replaces the outage limit.</summary>
    public TimeSpan? Limit { get; init; }

    /// <summary>Lines to print when an outage begins: what may be down until it ends.</summary>
    public Func<IEnumerable<string>> OutageWarnings { get; init; } = static () => [];

    /// <summary>The duration of the wait without its outages, in which no progress can be expected.</summary>
    public TimeSpan ObservedTime { get; private set; }

    /// <returns>false if <see cref="Limit"/> has passed</returns>
    public async Task<bool> UntilAsync(Func<Task<bool>> poll, CancellationToken ct)
    {
        var intervals = new Backoff(interval, MaxInterval ?? interval);
        long? outageStart = null;
        for (var polls = 1; ; polls++)
        {
            var pollStart = clock.GetTimestamp();
            try
            {
                if (await poll())
                    return true;
                (outageStart, _outage) = (null, null);
            }
            catch (CliException e) when (e.IsTransient)
            {
                outageStart ??= pollStart;
                if (Limit is null && clock.GetElapsedTime(outageStart.Value) >= OutageLimit)
                    throw;
                if (e.Message != _outage?.Message)
                    report?.Invoke($"Waiting for the managers: {e.Message}");
                if (_outage is null)
                    foreach (var warning in OutageWarnings())
                        report?.Invoke(warning);
                _outage = e;
            }
            if (clock.GetElapsedTime(_start) >= Limit)
                return false;
            await Task.Delay(outageStart is null ? intervals.Delay(polls, random: 0) : OutageInterval, clock, ct);
            if (outageStart is null)
                ObservedTime += clock.GetElapsedTime(pollStart);
        }
    }

    /// <summary>Repeats one request through an outage, for a command that paces its requests itself.</summary>
    public static async Task<T> RetryAsync<T>(
        TimeProvider clock, Action<string> report, Func<Task<T>> request, CancellationToken ct)
    {
        T result = default!;
        await new Poller(clock, OutageInterval, report).UntilAsync(async () =>
        {
            result = await request();
            return true;
        }, ct);
        return result;
    }

    /// <summary>Like <see cref="UntilAsync"/>, with a timeout that also cancels the poll in progress.</summary>
    /// <param name="timeout">null: none</param>
    /// <returns>false on timeout</returns>
    /// <exception cref="CliException">the timeout expired during an outage, so the outcome is unknown</exception>
    public async Task<bool> WithinAsync(
        TimeSpan? timeout, Func<CancellationToken, Task<bool>> poll, CancellationToken ct)
    {
        using var deadline = new Deadline(timeout ?? Timeout.InfiniteTimeSpan, clock, ct);
        try
        {
            return await UntilAsync(() => poll(deadline.Token), deadline.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return _outage is null ? false : throw _outage;
        }
    }
}
