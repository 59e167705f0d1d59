using Orchestrator.Control.Gateway;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Finds the IDs of the objects whose network configuration, which managers send to the nodes, may differ
/// between two states. It covers both overlay routing and the gateway's HTTP routes. Pure.</summary>
internal sealed class RouteChanges
{
    private readonly StateSnapshot _before;
    private readonly StateSnapshot _after;
    private readonly HashSet<string> _nodes = new(StringComparer.Ordinal);
    private readonly HashSet<string> _networks = new(StringComparer.Ordinal);
    private readonly HashSet<string> _services = new(StringComparer.Ordinal);
    private readonly HashSet<string> _containers = new(StringComparer.Ordinal);
    private readonly HashSet<string> _nodesWithChangedNetworks = new(StringComparer.Ordinal);

    public RouteChanges(StateSnapshot before, StateSnapshot after)
    {
        (_before, _after) = (before, after);
        _services.UnionWith(MapDifference.Between(before.Services, after.Services).Select(service => service.Key));
        // A removed service stays reachable until its dependents stop, unless a new service has the same name.
        if (_services.Any(id => !before.Services.ContainsKey(id)))
            _services.UnionWith(RemovalOrder.Waiting(after));
        // When an HTTP route moves, its former owner serves it until the new owner is ready.
        if (_services.Count > 0)
            AddServicesInIndex(RouteIndexKeys.OnFormerRoutes);
        // Tasks of earlier revisions keep their HTTP path rules, unless an update of another service takes them over.
        if (_services.Any(id => after.Services.GetValueOrDefault(id) is { } service
            && service.Revision != before.Services.GetValueOrDefault(id)?.Revision))
            AddServicesInIndex(RouteIndexKeys.OnEarlierRules);
        // Another object may have changed a service's allowed callers, forward auth server or custom error pages.
        _services.UnionWith(NetworkPolicies.AffectedCallees(before, after));
        _services.UnionWith(AuthServers.Affected(before, after));
        _services.UnionWith(DomainPages.Affected(before, after));
        _containers.UnionWith(MapDifference.Between(before.Containers, after.Containers).Select(change => change.Key));
        var (old, names) = (before.All(StoredKinds.ServiceNames), after.All(StoredKinds.ServiceNames));
        Names = ReferenceEquals(old, names) ? [] : [.. MapDifference.Between(old, names).Select(name => name.Key)];
        foreach (var network in MapDifference.Between(before.Networks, after.Networks))
            AddAffected(network);
        foreach (var node in MapDifference.Between(before.Nodes, after.Nodes))
            AddAffected(node);
        foreach (var task in MapDifference.Between(before.Tasks, after.Tasks))
            AddAffected(task.Before, task.After);
        // A site switches to a new auth server once that is ready.
        foreach (var server in _services.ToArray())
            _services.UnionWith(AuthServers.ProtectedServicesOf(after, new(server)).Select(service => service.Key));
    }

    public IReadOnlyCollection<string> Nodes => _nodes;

    public IReadOnlyCollection<string> Networks => _networks;

    public IReadOnlyCollection<string> Services => _services;

    public IReadOnlyCollection<string> Containers => _containers;

    /// <summary>The objects that give a DNS name to a set of tasks, like Kubernetes Services.</summary>
    public IReadOnlyCollection<string> Names { get; }

    /// <summary>Nodes whose tasks may have joined or left a network.</summary>
    public IReadOnlyCollection<string> NodesWithChangedNetworks => _nodesWithChangedNetworks;

    public void AddServices(IEnumerable<string> ids) => _services.UnionWith(ids);

    /// <summary>Whether other nodes can route to this node. A node's overlay number is 0 until assigned.</summary>
    public static bool IsReachable(Node? node) => node is { Number: not 0, IsDown: false };

    /// <summary>Also true for a node that is down: its kernel forwards packets while its daemon is stalled.</summary>
    public static bool MayCarryTraffic(Node? node) =>
        node is { Number: not 0, Status: { IsDataPathDown: false, HasLeft: false } };

    private void AddServicesInIndex(string keyPrefix) =>
        _services.UnionWith(RouteIndexKeys.ServicesWithPrefix(_after, keyPrefix).Select(service => service.Key));

    private void AddAffected(MapChange<SwarmNetwork> network)
    {
        _networks.Add(network.Key);
        // Services without networks use the ingress network.
        if ((network.After ?? network.Before)!.Spec.Ingress)
            _services.UnionWith(_after.Services.Keys);
    }

    private void AddAffected(MapChange<Node> node)
    {
        _nodes.Add(node.Key);
        if (HasSameRouting(node.Before, node.After))
            return;
        foreach (var task in _before.TasksOn(new(node.Key)).Values.Concat(_after.TasksOn(new(node.Key)).Values))
            if (!task.Addresses.IsEmpty)
                _services.Add(task.ServiceId.Value);
        foreach (var container in _after.Containers.Values.Where(container => container.NodeId.Value == node.Key))
            _containers.Add(container.Key);
    }

    private void AddAffected(ServiceTask? before, ServiceTask? after)
    {
        if (before is not null && after is not null && HasSameEndpoint(before, after) && HasSameRouting(before, after))
            return;
        // A task gets its addresses with its node. If there is none for it, requests must no longer be held.
        if (before is { Addresses.IsEmpty: false } || after is { Addresses.IsEmpty: false }
            || PlannedOutages.IsUnschedulable(before) != PlannedOutages.IsUnschedulable(after))
            _services.Add((after ?? before)!.ServiceId.Value);
        if (before?.NodeId is { } oldNode && IsOnNetworks(_before, before))
            _nodesWithChangedNetworks.Add(oldNode.Value);
        if (after?.NodeId is { } newNode && IsOnNetworks(_after, after))
            _nodesWithChangedNetworks.Add(newNode.Value);
    }

    private static bool HasSameRouting(Node? before, Node? after) =>
        IsReachable(before) == IsReachable(after) && before?.Number == after?.Number
        && Primaries.MayHostPrimary(before) == Primaries.MayHostPrimary(after)
        && MayCarryTraffic(before) == MayCarryTraffic(after);

    private static bool HasSameEndpoint(ServiceTask before, ServiceTask after) =>
        before.NodeId == after.NodeId
        && before.Status.Container?.ContainerId == after.Status.Container?.ContainerId
        && before.Status.Detected == after.Status.Detected // the listening ports that the node has found
        && before.Addresses.AsSpan().SequenceEqual(after.Addresses.AsSpan());

    private static bool HasSameRouting(ServiceTask before, ServiceTask after) =>
        before.Status.State.HoldsResources() == after.Status.State.HoldsResources()
        && ServiceRoutes.IsReady(before) == ServiceRoutes.IsReady(after)
        && ServiceRoutes.MayResume(before) == ServiceRoutes.MayResume(after) // suspended, as for a backup
        && ServiceRoutes.ShouldRun(before) == ServiceRoutes.ShouldRun(after)
        && ServiceRoutes.IsTakingOver(before) == ServiceRoutes.IsTakingOver(after) // a starting replacement
        && SingleReplicas.IsStarting(before) == SingleReplicas.IsStarting(after)
        && before.IsIsolated == after.IsIsolated // gets no traffic while it loads a database dump
        && before.Status.AwaitsMinReady == after.Status.AwaitsMinReady
        && before.Status.AwaitsLongRequest == after.Status.AwaitsLongRequest // its stop is delayed
        && !Primaries.MayChange(before, after)
        && !PlannedOutages.IsRelevantChange(before, after);

    private static bool IsOnNetworks(StateSnapshot state, ServiceTask task) =>
        !task.Addresses.IsEmpty || !state.SpecOf(task).Template.Networks.IsEmpty;
}
