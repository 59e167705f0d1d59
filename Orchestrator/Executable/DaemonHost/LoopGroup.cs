using System.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Orchestrator.Executable.DaemonHost;

/// <summary>
/// Owns background loops that live and die together. A loop that ends with an error, or ends at all before it was asked
/// to, ends the daemon: nobody overlooks it.
/// </summary>
internal sealed partial class LoopGroup(HostContext context, ILogger logger) : IAsyncDisposable
{
    /// <summary>How long a stop waits for a loop that does not listen.</summary>
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(4);

    private readonly CancellationTokenSource _stopping = new();
    private readonly List<Task> _loops = [];

    public void Start(string name, Func<CancellationToken, Task> loop) => _loops.Add(WatchAsync(name, loop));

    /// <summary>Owns work that has an end.</summary>
    public void StartOnce(string name, Func<CancellationToken, Task> work) => Start(name, async ct =>
    {
        await work(ct);
        await Task.Delay(Timeout.InfiniteTimeSpan, context.Time, ct);
    });

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        try
        {
            await Task.WhenAll(_loops).WaitAsync(StopLimit, context.Time, CancellationToken.None);
        }
        catch (TimeoutException)
        {
            LogStuck(logger, StopLimit.TotalSeconds);
        }
        _stopping.Dispose();
    }

    private async Task WatchAsync(string name, Func<CancellationToken, Task> loop)
    {
        Activity.Current = null; // what a loop does is no part of the request that began it
        try
        {
            // Off the caller's thread from the start: a loop may work long before it first waits.
            await Task.Yield();
            await loop(_stopping.Token);
            if (!_stopping.IsCancellationRequested)
                throw new InvariantException($"the loop '{name}' exited unexpectedly");
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The end that was asked for.
        }
        catch (ProposalException exception) when (exception.Failure == ProposalFailure.ShuttingDown)
        {
            // The log has ended, and its own loop says why: that is the reason people have to read.
            LogWithoutLog(logger, name);
        }
        catch (Exception exception)
        {
            LogFailed(logger, name, exception);
            context.Fatal.TrySetResult(exception);
        }
    }

    [LoggerMessage(LogLevel.Information, "the loop '{Name}' stopped because the Raft log shut down")]
    private static partial void LogWithoutLog(ILogger logger, string name);

    [LoggerMessage(LogLevel.Critical, "the loop '{Name}' failed")]
    private static partial void LogFailed(ILogger logger, string name, Exception exception);

    [LoggerMessage(LogLevel.Warning, "a loop did not stop within {Seconds} s, continuing without it")]
    private static partial void LogStuck(ILogger logger, double seconds);
}
