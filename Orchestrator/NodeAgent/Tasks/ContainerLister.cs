using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Lists all containers. Callers that arrive during a listing share the next one.</summary>
internal sealed class ContainerLister(IContainerRuntime runtime, TimeProvider clock) : IDisposable
{
    private readonly SemaphoreSlim _listLock = new(1, 1);
    private readonly Lock _lock = new();
    private Listing? _next;

    /// <summary>Returns a listing that began after this call.</summary>
    /// <exception cref="RuntimeException">the runtime does not respond</exception>
    public async Task<IReadOnlyList<ContainerObservation>> ListAsync(CancellationToken ct)
    {
        Listing listing;
        lock (_lock)
            listing = _next ??= new Listing();
        using var permit = await _listLock.AcquireAsync(ct);
        return listing.Result ??= await ListNowAsync(ct);
    }

    public void Dispose() => _listLock.Dispose();

    private async Task<IReadOnlyList<ContainerObservation>> ListNowAsync(CancellationToken ct)
    {
        lock (_lock)
            _next = null;
        return await Timed.RunAsync(runtime.ListAsync, timeout: TimeSpan.FromSeconds(60), clock, ct);
    }

    private sealed class Listing
    {
        public IReadOnlyList<ContainerObservation>? Result { get; set; }
    }
}
