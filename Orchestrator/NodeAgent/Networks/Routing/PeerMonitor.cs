namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Finds the nodes that this node's tasks cannot reach, such as after a change of a firewall.</summary>
internal sealed class PeerMonitor
{
    /// <summary>Nodes form a ring by number. Each probes only its successors, so the total cost is linear.</summary>
    public const int MaxPeers = 8;

    private const int Attempts = 2;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(4);

    private HashSet<int> _unresponsiveLastRound = [];

    public TimeSpan NextDelay => _unresponsiveLastRound.Count == 0 ? Interval : RetryInterval;

    /// <summary>Skips nodes without tasks, which may lack the router's network namespace that answers pings.</summary>
    public static ImmutableArray<int> PeersIn(NetworkView view) =>
        [.. view.PeersWithTasks().OrderBy(number => number < view.Self).ThenBy(number => number).Take(MaxPeers)];

    /// <inheritdoc cref="Record"/>
    /// <exception cref="NetworkException">this host cannot send probes</exception>
    public async Task<ImmutableArray<int>> ProbeAsync(
        string routerNetnsPath, NetworkView view, TimeProvider time, CancellationToken ct)
    {
        var peers = PeersIn(view);
        var responses = peers.IsEmpty
            ? []
            : await RouterPing.SendAsync(
                routerNetnsPath, peers.Select(peer => new Echo(peer, RouterPing.MinBytes)), Attempts, time, ct);
        return Record(peers.Except(responses.Select(echo => echo.Node)));
    }

    /// <returns>the nodes that missed two rounds in a row; a new node may miss one until it has its routes</returns>
    public ImmutableArray<int> Record(IEnumerable<int> unresponsive)
    {
        var earlier = _unresponsiveLastRound;
        _unresponsiveLastRound = [.. unresponsive];
        return [.. _unresponsiveLastRound.Intersect(earlier).Order()];
    }
}
