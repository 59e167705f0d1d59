namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Serializes calls per task. The locks are striped, so there is no per-task state to clean up.</summary>
internal sealed class TaskLocks
{
    private readonly ImmutableArray<SemaphoreSlim> _locks = [.. Enumerable.Range(0, 64)
        .Select(_ => new SemaphoreSlim(1))];

    internal async Task<Holder> EnterAsync(string containerId, CancellationToken ct)
    {
        var semaphore = _locks[(int)((uint)containerId.GetHashCode(StringComparison.Ordinal) % _locks.Length)];
        await semaphore.WaitAsync(ct);
        return new Holder(semaphore);
    }

    internal readonly struct Holder(SemaphoreSlim semaphore) : IDisposable
    {
        public void Dispose() => semaphore.Release();
    }
}
