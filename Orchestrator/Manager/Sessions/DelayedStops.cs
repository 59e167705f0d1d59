using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Manager.Sessions.Networks;

namespace Orchestrator.Manager.Sessions;

/// <summary>
/// Delays the stop of a task while nodes may still route new connections to it. The stop is sent once those nodes have
/// acknowledged the new routes, or have timed out. Nodes without a session are awaited too, because a node's kernel
/// keeps routing while its daemon restarts or renews its certificate.
/// </summary>
internal sealed class DelayedStops(SessionTable sessions, TimeProvider clock)
{
    /// <summary>The timeout per node, counted while it has a session. A busy host needs a few seconds.</summary>
    public static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Overall limit, so that a daemon in a crash loop, never marked down, cannot block updates.</summary>
    public static readonly TimeSpan TotalTimeout = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Signal _added = new(clock);
    private readonly Dictionary<TaskId, DelayedStop> _stopByTask = [];
    private readonly List<DelayedStop> _stops = [];
    private RouteTable? _table;

    /// <summary>Whether the stop awaits route updates, or a removed service's task still serves its domains.</summary>
    public bool IsDelayed(TaskId task)
    {
        lock (_gate)
            return _stopByTask.ContainsKey(task) || _table?.ServesDuringCutover(task) == true;
    }

    /// <summary>Delays the stops of tasks that the next table drains. Call it before sessions see that table.</summary>
    /// <param name="before">null for the first table of a new leader</param>
    public void Begin(RouteTable? before, RouteTable next)
    {
        if (before is not null) // stop waiting for nodes that no longer route traffic
            foreach (var node in MapDifference.Between(before.State.Nodes, next.State.Nodes))
                if (!MayRoute(node.After))
                    Release(stop => stop.RemovePending(new NodeId(node.Key)));
        foreach (var service in DrainingTasks(before, next).GroupBy(task => task.Service))
        {
            var nodes = NodesRoutingTo(service.Key, next).ToArray();
            if (nodes.Length == 0)
                continue;
            var stop = new DelayedStop(next.Version, clock.GetTimestamp(), [.. nodes])
            {
                Tasks = [.. service.Select(task => next.State.Task(task.Id)!)],
            };
            lock (_gate)
            {
                _stops.Add(stop);
                foreach (var task in stop.Tasks)
                    _stopByTask[task.Id] = stop;
            }
            _added.Set();
        }
        lock (_gate)
            _table = next;
    }

    /// <summary>Records that the node has applied the route table of that version.</summary>
    public void Acknowledge(NodeId node, ulong version) =>
        Release(stop => stop.Version <= version && stop.RemovePending(node));

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            ReleaseTimedOut();
            if (NextCheck() is { } wait)
                await _added.WaitAsync(wait, ct);
            else
                await _added.WaitAsync(ct);
        }
    }

    public void ReleaseTimedOut() => Release(stop =>
    {
        if (TimeUntilCheck(stop) > TimeSpan.Zero)
            return false;
        stop.PendingNodes.RemoveWhere(node => TimeLeftFor(node, stop) <= TimeSpan.Zero);
        if (stop.PendingNodes.Count == 0)
            return true;
        stop.NextCheckAfter = clock.GetElapsedTime(stop.Since) + stop.PendingNodes.Min(node => TimeLeftFor(node, stop));
        return false;
    });

    private TimeSpan TimeUntilCheck(DelayedStop stop) => stop.NextCheckAfter - clock.GetElapsedTime(stop.Since);

    /// <summary>The node's remaining time. Its own timeout does not run while it has no session.</summary>
    private TimeSpan TimeLeftFor(NodeId node, DelayedStop stop)
    {
        var totalLeft = TotalTimeout - clock.GetElapsedTime(stop.Since);
        var nodeLeft = sessions.Find(node) is { } session
            ? NodeTimeout - clock.GetElapsedTime(Math.Max(stop.Since, session.Since))
            : NodeTimeout;
        return TimeSpans.Min(totalLeft, nodeLeft);
    }

    private TimeSpan? NextCheck()
    {
        lock (_gate)
            return _stops.Count == 0 ? null : _stops.Min(TimeUntilCheck);
    }

    /// <summary>Ends delays, and wakes the sessions that must now send the stops.</summary>
    /// <param name="update">updates a delayed stop under the lock, and returns whether its delay is over</param>
    private void Release(Func<DelayedStop, bool> update)
    {
        var nodes = new HashSet<NodeId>();
        lock (_gate)
            _stops.RemoveAll(stop =>
            {
                if (!update(stop))
                    return false;
                foreach (var task in stop.Tasks)
                    if (_stopByTask.GetValueOrDefault(task.Id) == stop && _stopByTask.Remove(task.Id))
                        nodes.Add(task.NodeId!.Value);
                return true;
            });
        sessions.Wake(nodes);
    }

    /// <summary>The tasks that the next table takes out of load balancing. They keep running until the stop is sent.
    /// Tasks that only wait for minReadySeconds are excluded, because they are not about to stop.</summary>
    private static IEnumerable<RoutedTask> DrainingTasks(RouteTable? before, RouteTable next) =>
        MapDifference.Between((before?.Routes ?? Routes.None).Services, next.Routes.Services)
            .Where(service => service.After is not null)
            .SelectMany(service => MapDifference.Between(
                (service.Before ?? ServiceRoutes.None).Tasks, service.After!.Tasks))
            .Where(task => task.After is { IsReady: false, AwaitsMinReady: false }
                && WasServing(task.Before, task.After, next))
            .Select(task => task.After!);

    /// <summary>A running task absent from the old table, as after an election or reconnect, may get traffic.</summary>
    private static bool WasServing(RoutedTask? before, RoutedTask after, RouteTable next) =>
        before is null
            ? next.State.Task(after.Id)!.Status.State == TaskState.Running
            : before.IsReady || before.AwaitsMinReady;

    /// <summary>Nodes that may still send to tasks of the service.</summary>
    private static IEnumerable<NodeId> NodesRoutingTo(ServiceId id, RouteTable table)
    {
        var service = table.Routes.Services[id.Value];
        return table.State.Nodes.Values
            .Where(node => MayRoute(node) && service.IsVisibleTo(table.NetworksFor(node.Id)))
            .Select(node => node.Id);
    }

    private static bool MayRoute(Node? node) =>
        RouteChanges.IsReachable(node) && node!.Description.Networking is not null;

    private sealed class DelayedStop(ulong version, long since, HashSet<NodeId> awaited)
    {
        /// <summary>The version of the first table in which the tasks no longer receive traffic.</summary>
        public ulong Version => version;

        /// <summary>The clock's timestamp when the delay began.</summary>
        public long Since => since;

        /// <summary>No node times out before this much time has elapsed; then each node's timeout is checked.</summary>
        public TimeSpan NextCheckAfter { get; set; } = NodeTimeout;

        public HashSet<NodeId> PendingNodes => awaited;

        public required ImmutableArray<ServiceTask> Tasks { get; init; }

        public bool RemovePending(NodeId node) => PendingNodes.Remove(node) && PendingNodes.Count == 0;
    }
}
