namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>A token bucket for each client, stored as the time at which the bucket is full again.</summary>
internal sealed class ClientRateLimiter(int requests, TimeSpan period, TimeProvider time)
{
    /// <summary>Further clients share one bucket.</summary>
    public const int MaxClients = 100_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, double> _fullAt = new(StringComparer.Ordinal);
    private readonly long _origin = time.GetTimestamp();

    /// <summary>Seconds since <see cref="_origin"/>, like all times here.</summary>
    private double _sweptAt;

    public (int Requests, TimeSpan Period) Rate => (requests, period);

    /// <returns>null if the request is allowed; otherwise the time until one is</returns>
    public TimeSpan? Take(string client, long timestamp)
    {
        var now = Math.Max(0, time.GetElapsedTime(_origin, timestamp).TotalSeconds);
        var cost = period.TotalSeconds / requests;
        lock (_gate)
        {
            if (now - _sweptAt >= (_fullAt.Count >= MaxClients ? 1 : 60))
                Sweep(now);
            if (_fullAt.Count >= MaxClients && !_fullAt.ContainsKey(client))
                client = "";
            var fullAt = Math.Max(now, _fullAt.GetValueOrDefault(client)) + cost;
            var wait = fullAt - now - period.TotalSeconds;
            if (wait > cost / 1000) // not zero, because the sum is rounded
                return TimeSpan.FromSeconds(wait);
            _fullAt[client] = fullAt;
            return null;
        }
    }

    private void Sweep(double now)
    {
        _sweptAt = now;
        foreach (var (client, fullAt) in _fullAt)
            if (fullAt <= now)
                _fullAt.Remove(client);
    }
}
