using System.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Orchestrator.Executable.DaemonHost;

/// <summary>Supervises background loops. One that fails or exits early stops the daemon, to be noticed.</summary>
internal sealed partial class LoopGroup(HostContext context, ILogger logger) : IAsyncDisposable
{
    /// <summary>How long shutdown waits for a loop that ignores cancellation.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(4);

    private readonly CancellationTokenSource _stopping = new();
    private readonly List<Task> _loops = [];

    public void Start(string name, Func<CancellationToken, Task> loop) => _loops.Add(WatchAsync(name, loop));

    /// <summary>Starts work that is allowed to complete.</summary>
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
            await Task.WhenAll(_loops).WaitAsync(StopTimeout, context.Time, CancellationToken.None);
        }
        catch (TimeoutException)
        {
            LogStuck(logger, StopTimeout.TotalSeconds);
        }
        _stopping.Dispose();
    }

    private async Task WatchAsync(string name, Func<CancellationToken, Task> loop)
    {
        Activity.Current = null; // the loop is not part of the trace of the request that started it
        try
        {
            // Yield first, because a loop may run for a long time before its first await.
            await Task.Yield();
            await loop(_stopping.Token);
            if (!_stopping.IsCancellationRequested)
                throw new InvariantException($"the loop '{name}' exited unexpectedly");
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // Normal shutdown.
        }
        catch (ProposalException exception) when (exception.Failure == ProposalFailure.ShuttingDown)
        {
            // Raft has shut down, and its own loop logs the root cause.
            LogRaftStopped(logger, name);
        }
        catch (Exception exception)
        {
            LogFailed(logger, name, exception);
            context.Fatal.TrySetResult(exception);
        }
    }

    [LoggerMessage(LogLevel.Information, "the loop '{Name}' stopped because the Raft log shut down")]
    private static partial void LogRaftStopped(ILogger logger, string name);

    [LoggerMessage(LogLevel.Critical, "the loop '{Name}' failed")]
    private static partial void LogFailed(ILogger logger, string name, Exception exception);

    [LoggerMessage(LogLevel.Warning, "a loop did not stop within {Seconds} s, continuing without it")]
    private static partial void LogStuck(ILogger logger, double seconds);
}
