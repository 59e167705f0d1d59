namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>Limits the requests that are queued until a service has a ready task. Also reports activations: the list
/// of services that need a task, for scaling up from zero.</summary>
internal sealed class HeldRequests(ProxyLimits limits, TimeProvider time)
{
    /// <summary>How often the list is resent: a report is not acknowledged, and may be lost in a failover.</summary>
    public static readonly TimeSpan RepeatPeriod = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Signal _changed = new(time);
    private readonly Dictionary<ServiceId, (int Count, long Bytes)> _queued = [];
    private readonly HashSet<ServiceId> _announced = [];
    private long _bytes;
    private volatile int _count;

    public int Count => _count;

    /// <summary>A successful call must be followed by <see cref="Remove"/>.</summary>
    /// <param name="bytes">the part of the request's body that may be buffered</param>
    public bool TryAdd(ServiceId service, HoldPolicy policy, long bytes)
    {
        lock (_lock)
        {
            var usage = _queued.GetValueOrDefault(service);
            var fits = usage.Count < policy.MaxRequests && _count < limits.HeldRequests
                && usage.Bytes + bytes <= limits.HeldBodyBytes / 2 && _bytes + bytes <= limits.HeldBodyBytes;

            // Even a rejected request reports an activation, or other services could keep this one scaled to zero.
            if (usage.Count == 0)
                Announce(service);
            if (!fits)
                return false;
            _queued[service] = (usage.Count + 1, usage.Bytes + bytes);
            (_count, _bytes) = (_count + 1, _bytes + bytes);
            return true;
        }
    }

    public void Remove(ServiceId service, long bytes)
    {
        lock (_lock)
        {
            var usage = _queued[service];
            if (usage.Count == 1)
                _queued.Remove(service);
            else
                _queued[service] = (usage.Count - 1, usage.Bytes - bytes);
            (_count, _bytes) = (_count - 1, _bytes - bytes);
        }
    }

    public void Announce(ServiceId service)
    {
        lock (_lock)
            _announced.Add(service);
        _changed.Set();
    }

    /// <summary>Completes after <see cref="Announce"/>, and periodically while requests wait. One consumer.</summary>
    /// <returns>the services that were announced since the last call or have queued requests; never empty</returns>
    public async Task<ImmutableArray<ServiceId>> NextActivationsAsync(CancellationToken ct)
    {
        while (true)
        {
            await (_count > 0 ? _changed.WaitAsync(RepeatPeriod, ct) : _changed.WaitAsync(ct));
            lock (_lock)
            {
                ImmutableArray<ServiceId> services = [.. _announced.Union(_queued.Keys)];
                _announced.Clear();
                if (!services.IsEmpty)
                    return services;
            }
        }
    }
}
