using Orchestrator.Manager.Leader.Traffic;

namespace Orchestrator.Manager.Api.Traffic;

/// <summary>Shares one poll of the nodes among all clients, so that its cost does not grow with their number.</summary>
internal sealed class TrafficCache : IDisposable
{
    private readonly SemaphoreSlim _pollLock = new(1);
    private ClusterTraffic? _last;
    private long _polledAt;

    public async Task<ClusterTraffic> ReadAsync(ManagerContext manager, CancellationToken ct)
    {
        using var permit = await _pollLock.AcquireAsync(ct);
        var state = manager.State;
        if (_last is not null && manager.Time.GetElapsedTime(_polledAt) < TrafficPoll.Interval(state))
            return _last;
        var traffic = new ClusterTraffic();
        // Not cancelled with the client, so early disconnects cause no extra polls. Each node has a timeout.
        await TrafficPoll.RunAsync(
            state, manager.Streams, new TrafficStreamRequest(), traffic.Add, manager.Time, CancellationToken.None);
        _polledAt = manager.Time.GetTimestamp();
        return _last = traffic;
    }

    public void Dispose() => _pollLock.Dispose();
}
