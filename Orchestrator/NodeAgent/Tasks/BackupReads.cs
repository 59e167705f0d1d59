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

    /// <param name="volume">the volume's name in the container engine</param>
    /// <param name="read">reads the volume; must not complete while restic can still create a snapshot</param>
    public async Task RunAsync(string volume, Func<CancellationToken, Task> read, CancellationToken ct)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var registration = new Read(volume);
        _reads[registration] = true;
        try
        {
            if (tasks().Any(task => SuspensionStepper.HasResumed(task, volume)))
                throw new IOException($"a task that uses volume {volume} has started again");
            var reading = read(lifetime.Token);
            if (await Task.WhenAny(reading, registration.Cancelled.Task) != reading)
                await lifetime.CancelAsync();
            await reading;
        }
        finally
        {
            _reads.TryRemove(registration, out _);
            registration.Ended.SetResult();
        }
    }

    /// <summary>Cancels the backups that are reading the task's volumes, and waits until they have stopped.</summary>
    public async Task CancelAsync(Assignment task, CancellationToken ct)
    {
        var reads = _reads.Keys.Where(read => SuspensionStepper.VolumesOf(task).Contains(read.Volume)).ToArray();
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
