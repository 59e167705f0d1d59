using System.Net.Sockets;

namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>What the helper has begun for others: it does not end before that is done.</summary>
internal sealed class HelperWork(HelperLog log)
{
    private readonly Lock _lock = new();
    private TaskCompletionSource _idle = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>How much is under way.</summary>
    internal int Count { get; private set; }

    /// <summary>Whoever asked in vain asks again: what fails is noted, no more.</summary>
    internal void Begin(Task task)
    {
        lock (_lock)
            Count++;
        _ = EndAsync(task);
    }

    /// <summary>Completes when nothing is under way.</summary>
    internal async Task IdleAsync(CancellationToken ct)
    {
        Task idle;
        lock (_lock)
        {
            if (Count == 0)
                return;
            idle = _idle.Task;
        }
        await idle.WaitAsync(ct);
    }

    private async Task EndAsync(Task task)
    {
        await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // On a broken connection who asked is gone.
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
