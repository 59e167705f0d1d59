using System.Net.Sockets;

namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>Tracks the helper's in-flight requests, so that it can finish them before it exits.</summary>
internal sealed class HelperWork(HelperLog log)
{
    private readonly Lock _lock = new();
    private TaskCompletionSource _idle = new(TaskCreationOptions.RunContinuationsAsynchronously);

    internal int Count { get; private set; }

    /// <summary>Failures are only logged, because clients retry.</summary>
    internal void Track(Task task)
    {
        lock (_lock)
            Count++;
        _ = EndAsync(task);
    }

    internal Task WaitUntilIdleAsync(CancellationToken ct)
    {
        lock (_lock)
            return Count == 0 ? Task.CompletedTask : _idle.Task.WaitAsync(ct);
    }

    private async Task EndAsync(Task task)
    {
        await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // A socket error only means that the client disconnected.
        if (task.Exception?.InnerException is { } error and not SocketException)
            log.Write($"failed to handle a request: {error.Message}");

        lock (_lock)
        {
            if (--Count > 0)
                return;
            _idle.SetResult();
            _idle = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }
}
