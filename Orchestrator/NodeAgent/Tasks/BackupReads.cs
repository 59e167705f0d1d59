using System.Collections.Concurrent;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// Keeps a task that was stopped for a backup from resuming while the backup reads its volumes. To avoid a race, a read
/// first registers itself and then checks whether a task has resumed. A task first records that it is resuming and then
/// cancels the registered reads. At least one of the two therefore notices the other.
/// </summary>
internal sealed class BackupReads(Func<ImmutableArray<TaskRecord>> tasks)
{
    private readonly ConcurrentDictionary<Read, bool> _reads = new();

    /// <param name="volume">the volume's name in the engine</param>
    /// <param name="read">must not complete while it can still save a snapshot</param>
    /// <exception cref="IOException">a task has resumed already</exception>
    public async Task RunAsync(string volume, Func<CancellationToken, Task> read, CancellationToken ct)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var entry = new Read(volume);
        _reads[entry] = true;
        try
        {
            if (tasks().Any(task => InPlaceStepper.HasResumed(task, volume)))
                throw new IOException($"a task that uses volume {volume} has started again");
            var reading = read(lifetime.Token);
            if (await Task.WhenAny(reading, entry.Cancelled.Task) != reading)
                await lifetime.CancelAsync();
            await reading;
        }
        finally
        {
            _reads.TryRemove(entry, out _);
            entry.Ended.SetResult();
        }
    }

    /// <summary>Cancels the reads of the task's volumes, and waits for their end.</summary>
    public async Task CancelAsync(Assignment task, CancellationToken ct)
    {
        var reads = _reads.Keys.Where(read => InPlaceStepper.VolumesOf(task).Contains(read.Volume)).ToArray();
        foreach (var read in reads)
            read.Cancelled.TrySetResult();
        await Task.WhenAll(reads.Select(read => read.Ended.Task)).WaitAsync(ct);
    }

    private sealed record Read(string Volume)
    {
        public TaskCompletionSource Cancelled { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
