namespace Orchestrator.NodeAgent.Gateway;

/// <summary>Part of scaling from zero. When a proxy holds an HTTP request for a service that has no ready task, it
/// reports that service in an activation request. This class collects those services from the node's proxies, until the
/// agent's session sends them to the leader, which starts a task.</summary>
/// <param name="changed">called when there is something to <see cref="Take"/></param>
internal sealed class ActivationWatch(ProxyControl control, TimeProvider time, Action changed)
{
    /// <summary>Longer than the time after which a proxy repeats its activation requests.</summary>
    private static readonly TimeSpan Recent = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<int, Task> _watches = []; // by the proxy's process id
    private readonly HashSet<ServiceId> _services = [];
    private long? _receivedAt;

    /// <summary>A proxy probably holds requests, so new routes should be applied without the usual delay.</summary>
    public bool IsUrgent
    {
        get
        {
            lock (_gate)
                return _receivedAt is { } at && time.GetElapsedTime(at) < Recent;
        }
    }

    /// <summary>Connects to the proxies that have no connection yet. Not thread-safe.</summary>
    /// <param name="ct">ends the connections</param>
    public async Task ConnectAsync(ImmutableArray<int> proxies, CancellationToken ct)
    {
        foreach (var (pid, ended) in _watches.Where(watch => watch.Value.IsCompleted).ToArray())
        {
            _watches.Remove(pid);
            await ended;
        }
        foreach (var pid in proxies.Where(pid => !_watches.ContainsKey(pid)))
            _watches[pid] = control.WatchActivationsAsync(pid, Add, ct);
    }

    public Task WaitForEndAsync() => Task.WhenAll(_watches.Values);

    /// <returns>the services that were reported since the last call</returns>
    public ImmutableArray<ServiceId> Take()
    {
        lock (_gate)
        {
            ImmutableArray<ServiceId> services = _services.Count == 0 ? [] : [.. _services];
            _services.Clear();
            return services;
        }
    }

    private void Add(ImmutableArray<ServiceId> services)
    {
        lock (_gate)
        {
            _services.UnionWith(services);
            _receivedAt = time.GetTimestamp();
        }
        changed();
    }
}
