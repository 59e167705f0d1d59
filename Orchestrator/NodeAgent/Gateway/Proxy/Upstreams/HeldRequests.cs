namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>Limits held requests, which wait for a ready task, and reports which services need one (demand).</summary>
internal sealed class HeldRequests(ProxyLimits limits, TimeProvider time)
{
    /// <summary>Demand is repeated, because a report is not acknowledged and may be lost in a failover.</summary>
    public static readonly TimeSpan RepeatPeriod = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Signal _changed = new(time);
    private readonly Dictionary<ServiceId, (int Count, long Bytes)> _held = [];
    private readonly HashSet<ServiceId> _announced = [];
    private long _bytes;
    private volatile int _count;

    public int Count => _count;

    /// <summary>A successful call must be followed by <see cref="Remove"/>.</summary>
    /// <param name="bytes">the part of the request's body that may be buffered</param>
    public bool TryAdd(ServiceId service, HoldPolicy policy, long bytes)
    {
        lock (_gate)
        {
            var own = _held.GetValueOrDefault(service);
            var fits = own.Count < policy.MaxRequests && _count < limits.HeldRequests
                && own.Bytes + bytes <= limits.HeldBodyBytes / 2 && _bytes + bytes <= limits.HeldBodyBytes;

            // Even if the request is refused: other services' requests must not keep this service scaled to zero.
            if (own.Count == 0)
                Announce(service);
            if (!fits)
                return false;
            _held[service] = (own.Count + 1, own.Bytes + bytes);
            (_count, _bytes) = (_count + 1, _bytes + bytes);
            return true;
        }
    }

    public void Remove(ServiceId service, long bytes)
    {
        lock (_gate)
        {
            var own = _held[service];
            if (own.Count == 1)
                _held.Remove(service);
            else
                _held[service] = (own.Count - 1, own.Bytes - bytes);
            (_count, _bytes) = (_count - 1, _bytes - bytes);
        }
    }

    /// <summary>Adds the service to the next demand.</summary>
    public void Announce(ServiceId service)
    {
        lock (_gate)
            _announced.Add(service);
        _changed.Set();
    }

    /// <summary>Completes after an announcement, and periodically while requests are held. Single consumer.</summary>
    /// <returns>the services that were announced since the last call or have held requests; never empty</returns>
    public async Task<ImmutableArray<ServiceId>> NextDemandAsync(CancellationToken ct)
    {
        while (true)
        {
            await (_count > 0 ? _changed.WaitAsync(RepeatPeriod, ct) : _changed.WaitAsync(ct));
            lock (_gate)
            {
                ImmutableArray<ServiceId> services = [.. _announced.Union(_held.Keys)];
                _announced.Clear();
                if (!services.IsEmpty)
                    return services;
            }
        }
    }
}
