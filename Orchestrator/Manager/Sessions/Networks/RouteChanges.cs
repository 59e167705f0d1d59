using Orchestrator.Control.Gateway;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Finds the IDs of the objects whose network configuration, which managers send to the nodes, may differ
/// between two states. It covers both overlay routing and the gateway's HTTP routes. Pure.</summary>
internal sealed class RouteChanges
{
    private readonly StateSnapshot _before;
    private readonly StateSnapshot _after;

    public RouteChanges(StateSnapshot before, StateSnapshot after)
    {
        (_before, _after) = (before, after);
        Services.UnionWith(MapDifference.Between(before.Services, after.Services).Select(service => service.Key));
        AddServicesThatMayLoseRoutes();
        // Another object may have changed a service's allowed callers, forward auth server or custom error pages.
        Services.UnionWith(NetworkPolicies.AffectedCallees(before, after));
        Services.UnionWith(AuthServers.Affected(before, after));
        Services.UnionWith(DomainPages.Affected(before, after));
        Containers.UnionWith(MapDifference.Between(before.Containers, after.Containers).Select(change => change.Key));
        var (old, current) = (before.All(StoredKinds.ServiceNames), after.All(StoredKinds.ServiceNames));
        Names = ReferenceEquals(old, current) ? [] : [.. MapDifference.Between(old, current).Select(item => item.Key)];
        foreach (var network in MapDifference.Between(before.Networks, after.Networks))
            AddAffected(network);
        foreach (var node in MapDifference.Between(before.Nodes, after.Nodes))
            AddAffected(node);
        if (PlainOverlay.IsExempt(before) != PlainOverlay.IsExempt(after))
            Nodes.UnionWith(after.Nodes.Keys);
        foreach (var task in MapDifference.Between(before.Tasks, after.Tasks))
            AddAffected(task.Before, task.After);
        // A change to an auth server affects the services that it protects: they switch to it once it is ready.
        foreach (var server in Services.ToArray())
            Services.UnionWith(AuthServers.ProtectedServicesOf(after, new(server)).Select(service => service.Key));
    }

    public HashSet<string> Nodes { get; } = new(StringComparer.Ordinal);

    public HashSet<string> Networks { get; } = new(StringComparer.Ordinal);

    public HashSet<string> Services { get; } = new(StringComparer.Ordinal);

    public HashSet<string> Containers { get; } = new(StringComparer.Ordinal);

    /// <summary>Kubernetes Services, which the store calls service names.</summary>
    public IReadOnlyCollection<string> Names { get; }

    /// <summary>Nodes whose tasks may have joined or left a network.</summary>
    public HashSet<string> NodesWithChangedNetworks { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether other nodes can route to this node. A node's overlay number is 0 until assigned.</summary>
    public static bool IsReachable(Node? node) => node is { Number: not 0, IsDown: false };

    /// <summary>Also true for a node that is down: its kernel forwards packets while its daemon is stalled.</summary>
    public static bool MayCarryTraffic(Node? node) =>
        node is { Number: not 0, Status: { IsDataPathDown: false, HasLeft: false } };

    /// <summary>Some services keep a route only until another service takes it over.</summary>
    private void AddServicesThatMayLoseRoutes()
    {
        // A removed "db" stays reachable while the services that depend on it stop, unless a new "db" is created.
        if (Services.Any(id => !_before.Services.ContainsKey(id)))
            Services.UnionWith(RemovalOrder.Waiting(_after));
        // If a.com moves from "blue" to "green", blue keeps serving it until a change to green completes the move.
        if (Services.Count > 0)
            AddServicesInIndex(RouteIndexKeys.OnFormerRoutes);
    }

    private void AddServicesInIndex(string keyPrefix) =>
        Services.UnionWith(RouteIndexKeys.ServicesWithPrefix(_after, keyPrefix).Select(service => service.Key));

    private void AddAffected(MapChange<SwarmNetwork> network)
    {
        Networks.Add(network.Key);
        // Services without networks use the ingress network.
        if ((network.After ?? network.Before)!.Spec.Ingress)
            Services.UnionWith(_after.Services.Keys);
    }

    private void AddAffected(MapChange<Node> node)
    {
        Nodes.Add(node.Key);
        if (HasSameRouting(node.Before, node.After))
            return;
        foreach (var task in _before.TasksOn(new(node.Key)).Values.Concat(_after.TasksOn(new(node.Key)).Values))
            if (!task.Addresses.IsEmpty)
                Services.Add(task.ServiceId.Value);
        foreach (var container in _after.Containers.Values.Where(container => container.NodeId.Value == node.Key))
            Containers.Add(container.Key);
    }

    private void AddAffected(ServiceTask? before, ServiceTask? after)
    {
        if (before is not null && after is not null
            && HasSameEndpoint(before, after) && HasSameLifecycle(before, after) && HasSameTraffic(before, after))
            return;
        // A task without a node has no addresses. It still matters if no node suits it, because the proxies must
        // then stop holding requests for it.
        if (before is { Addresses.IsEmpty: false } || after is { Addresses.IsEmpty: false }
            || PlannedOutages.IsUnschedulable(before) != PlannedOutages.IsUnschedulable(after))
            Services.Add((after ?? before)!.ServiceId.Value);
        if (before?.NodeId is { } oldNode && IsOnNetworks(_before, before))
            NodesWithChangedNetworks.Add(oldNode.Value);
        if (after?.NodeId is { } newNode && IsOnNetworks(_after, after))
            NodesWithChangedNetworks.Add(newNode.Value);
    }

    private static bool HasSameRouting(Node? before, Node? after) =>
        IsReachable(before) == IsReachable(after) && before?.Number == after?.Number
        && Primaries.MayHostPrimary(before) == Primaries.MayHostPrimary(after) // a database's primary replica
        && MayCarryTraffic(before) == MayCarryTraffic(after);

    private static bool HasSameEndpoint(ServiceTask before, ServiceTask after) =>
        before.NodeId == after.NodeId
        && before.Status.Container?.ContainerId == after.Status.Container?.ContainerId
        && before.Status.Container?.HasStableHostname == after.Status.Container?.HasStableHostname
        && before.Status.Detected == after.Status.Detected // the listening ports that the node has found
        && before.Addresses.AsSpan().SequenceEqual(after.Addresses.AsSpan());

    private static bool HasSameLifecycle(ServiceTask before, ServiceTask after) =>
        before.Status.State.HoldsResources() == after.Status.State.HoldsResources()
        && TaskRouting.IsReady(before) == TaskRouting.IsReady(after)
        && TaskRouting.MayResume(before) == TaskRouting.MayResume(after) // suspended, as for a backup
        && TaskRouting.ShouldRun(before) == TaskRouting.ShouldRun(after)
        && TaskRouting.IsTakingOver(before) == TaskRouting.IsTakingOver(after) // a starting replacement
        && SingleReplicas.IsStarting(before) == SingleReplicas.IsStarting(after);

    /// <summary>Compares the special cases that decide which requests a task gets.</summary>
    private static bool HasSameTraffic(ServiceTask before, ServiceTask after) =>
        before.IsIsolated == after.IsIsolated // none while it loads a database dump
        && before.Status.AwaitsMinReady == after.Status.AwaitsMinReady // only from proxies during minReadySeconds
        && before.Status.AwaitsLongRequest == after.Status.AwaitsLongRequest // new ones while its stop is delayed
        && !Primaries.MayChange(before, after) // those for a database's primary replica
        && !PlannedOutages.IsRelevantChange(before, after); // those that proxies queue while it is unavailable

    private static bool IsOnNetworks(StateSnapshot state, ServiceTask task) =>
        !task.Addresses.IsEmpty || !state.SpecOf(task).Template.Networks.IsEmpty;
}
