namespace Orchestrator.Raft.Log;

/// <summary>Runs blocking disk calls sequentially, in the background.</summary>
/// <remarks>
/// It uses the thread pool, where the submitting thread usually picks up the work and its continuation. Waking a
/// dedicated thread and then a pool thread would take as long as a flush. Each queue raises the pool's minimum by one
/// thread, because a disk call may hang.
/// </remarks>
public sealed class DiskQueue : IAsyncDisposable
{
    /// <summary>The owner awaits each item before submitting the next, except for rare file removals.</summary>
    private const int MaxQueued = 8;

    private static readonly Lock Pool = new();

    private readonly object _lock = new();
    private readonly Queue<Task> _queue = [];
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isRunning;
    private bool _isEnding;

    public DiskQueue() => AddPoolThread(1);

    public Task RunAsync(Action action)
    {
        // Continuations must not run inline, where they would block the queue.
        var work = new Task(action, CancellationToken.None, TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            while (_queue.Count == MaxQueued && !_isEnding)
                Monitor.Wait(_lock);
            ObjectDisposedException.ThrowIf(_isEnding, this);
            _queue.Enqueue(work);
            if (_isRunning)
                return work;
            _isRunning = true;
        }
        ThreadPool.UnsafeQueueUserWorkItem(static queue => queue.Run(), this, preferLocal: false);
        return work;
    }

    /// <summary>Stops accepting work, and completes when the queued work has run.</summary>
    public ValueTask DisposeAsync()
    {
        lock (_lock)
        {
            _isEnding = true;
            Monitor.PulseAll(_lock);
            if (!_isRunning)
                End();
        }
        return new ValueTask(_ended.Task);
    }

    private void Run()
    {
        while (Next() is { } work)
            work.RunSynchronously(TaskScheduler.Default);
    }

    /// <summary>Null when the queue is empty.</summary>
    private Task? Next()
    {
        lock (_lock)
        {
            Monitor.PulseAll(_lock);
            if (_queue.TryDequeue(out var work))
                return work;
            _isRunning = false;
            if (_isEnding)
                End();
            return null;
        }
    }

    private void End()
    {
        if (_ended.TrySetResult())
            AddPoolThread(-1);
    }

    private static void AddPoolThread(int count)
    {
        lock (Pool)
        {
            ThreadPool.GetMinThreads(out var workers, out var ports);
            ThreadPool.SetMinThreads(workers + count, ports);
        }
    }
}
