using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Sends a deployment or rollback to the leader, with retries. A repeated request is safe, because the
/// managers give identical deployments one outcome.</summary>
/// <param name="timeout">the timeout of the whole command; null for none</param>
internal sealed class DeployRetrier(Invocation cli, TimeSpan? timeout)
{
    private const int MaxPlanAttempts = 20;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private TimeSpan _waited;

    /// <summary>Never negative; null without a timeout.</summary>
    public TimeSpan? TimeLeft => timeout < _waited ? TimeSpan.Zero : timeout - _waited;

    /// <summary>Repeats the attempt if a concurrent deployment has made its plan outdated.</summary>
    /// <param name="attempt">reads the stack, and submits the differences</param>
    public static async Task<T> WithFreshPlanAsync<T>(Func<Task<T>> attempt)
    {
        for (var plans = 1; ; plans++)
            try
            {
                return await attempt();
            }
            catch (CliException e) when (e.Code == ErrorCodes.DeploymentOutdated && plans < MaxPlanAttempts)
            {
                // Nothing was stored.
            }
    }

    /// <summary>Retries during a leader election, and while a running one-shot job blocks the change.</summary>
    public async Task<T> SendAsync<T>(Func<Task<T>> submit, CancellationToken ct)
    {
        var (clock, start) = (cli.Context.Clock, cli.Context.Clock.GetTimestamp());
        T result = default!;
        CliException? lastError = null, fatalError = null;
        var isDone = await new Poller(clock, RetryInterval, cli.Error.WriteLine) { Limit = TimeLeft }
            .UntilAsync(TryAsync, ct);
        _waited += TimeSpan.FromSeconds((long)clock.GetElapsedTime(start).TotalSeconds);
        if (fatalError is not null)
            throw fatalError;
        if (isDone)
            return result;
        throw lastError!.IsTransient
            ? lastError
            : new CliException(ExitCode.NotConverged, $"nothing was changed within the timeout: {lastError.Message}");

        // Returns true to end the polling, with a result or a fatal error.
        async Task<bool> TryAsync()
        {
            try
            {
                result = await submit();
            }
            catch (CliException e) when (e.Code == ErrorCodes.OneShotRunning)
            {
                if (lastError?.Message != e.Message)
                    cli.Error.WriteLine($"Warning: {e.Message}");
                lastError = e;
                return false;
            }
            catch (CliException e) when (e is { IsTransient: true } and
                ({ Status: null } or { Code: ErrorCodes.NoLeader or ErrorCodes.Unavailable }))
            {
                lastError = e;
                throw; // the poller reports the outage, and retries
            }
            catch (CliException e)
            {
                fatalError = e; // thrown later, so that the poller does not retry it
            }
            return true;
        }
    }
}
