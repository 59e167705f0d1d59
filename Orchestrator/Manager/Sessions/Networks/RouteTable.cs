using Orchestrator.Control.Networks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>The endpoints that the leader sends to nodes, like EndpointSlices, and the state that they were derived
/// from. Each object is reduced to a <c>Routed</c> record with the fields that nodes need. Pure.</summary>
internal sealed record RouteTable
{
    private static readonly RouteTable Empty = new();

    public StateSnapshot State { get; private init; } = StateSnapshot.Empty;

    public Routes Routes { get; private init; } = Routes.None;

    /// <summary>Incremented whenever <see cref="Routes"/> changes.</summary>
    public ulong Version { get; private init; }

    /// <summary>The services between which ingress hostnames are moving, by service ID.</summary>
    public SortedMap<DomainCutover> Cutovers { get; private init; } = SortedMap<DomainCutover>.Empty;

    /// <summary>The networks that each node's tasks are on, by node ID.</summary>
    private SortedMap<ImmutableArray<NetworkId>> NetworksByNode { get; init; } =
        SortedMap<ImmutableArray<NetworkId>>.Empty;

    /// <summary>Sent to every node, because standalone containers may join these networks anywhere.</summary>
    private ImmutableArray<NetworkId> Attachable { get; init; } = [];

    public static RouteTable Of(StateSnapshot state) => Empty.After(state);

    public ImmutableArray<NetworkId> NetworksFor(NodeId node)
    {
        var joined = NetworksByNode.GetValueOrDefault(node.Value, []);
        if (joined.IsEmpty)
            return Attachable;
        return Attachable.IsEmpty ? joined : [.. Attachable.Union(joined)];
    }

    /// <summary>Whether a removed service's task still serves its hostnames, until another service has them.</summary>
    public bool ServesDuringCutover(TaskId id)
    {
        if (Cutovers.IsEmpty || State.Task(id) is not { } task || State.Service(task.ServiceId) is not null)
            return false;
        var routes = Routes.Services.GetValueOrDefault(task.ServiceId.Value);
        return routes?.Tasks.GetValueOrDefault(id.Value) is { IsReady: true };
    }

    /// <summary>Builds the table for a later state. The cost is proportional to the changes.</summary>
    /// <param name="now">null disables cutovers</param>
    public RouteTable After(StateSnapshot state, DateTimeOffset? now = null)
    {
        var changes = new RouteChanges(State, state); // the IDs of the objects whose rows must be rebuilt
        var networks = UpdateRows(Routes.Networks, changes.Networks, id => ToRouted(state.Network(new(id))));

        changes.Services.UnionWith(Routes.Gateway.AffectedBy(State, state)); // by secrets, certificates, settings
        changes.Services.UnionWith(Cutovers.Keys); // a cutover can end without a change to its service
        var cutovers = now is null ? Empty.Cutovers : DomainCutover.After(this, changes.Services, state, now.Value);
        var services = UpdateRows(Routes.Services, changes.Services, EndpointsOf);

        var nextRoutes = new Routes
        {
            DataPort = state.Cluster?.Spec.DataPort ?? Defaults.DataPort,
            OpenPorts = ClusterOpenPorts.ForNodes(state),
            Nodes = UpdateRows(Routes.Nodes, changes.Nodes, id => ToRouted(state, state.Node(new(id)))),
            Networks = networks,
            Services = services,
            ServicesByNetwork = IndexByNetwork(services),
            Gateway = Routes.Gateway.WithServices(state, Routes.Services, services)
                .WithNodes(State, state, changes.Nodes),
            Containers = UpdateRows(
                Routes.Containers, changes.Containers, id => ToRouted(state, state.Containers.GetValueOrDefault(id))),
            Names = UpdateRows(
                Routes.Names, changes.Names, id => ToRouted(state.All(StoredKinds.ServiceNames).GetValueOrDefault(id))),
        };
        var isSame = nextRoutes.AreSameAs(Routes);
        return new RouteTable
        {
            State = state,
            Routes = isSame ? Routes : nextRoutes,
            Version = isSame ? Version : Version + 1,
            Cutovers = cutovers,
            NetworksByNode = NetworksByNodeAfter(state, changes.NodesWithChangedNetworks),
            Attachable = ReferenceEquals(networks, Routes.Networks)
                ? Attachable
                : [.. networks.Values.Where(network => network.Attachable).Select(network => network.Id)],
        };

        ServiceRoutes? EndpointsOf(string id) => cutovers.TryGetValue(id, out var cutover)
            ? CutoverRoutes.Of(
                cutover.Phase, state, new(id), Routes.Services.GetValueOrDefault(id, ServiceRoutes.None))
            : ServiceRoutes.Of(state, new(id), Routes.Services.GetValueOrDefault(id));
    }

    private static SortedMap<T> UpdateRows<T>(
        SortedMap<T> rows, IReadOnlyCollection<string> changed, Func<string, T?> rowOf)
        where T : class
    {
        if (changed.Count == 0)
            return rows;
        var next = rows.ToBuilder();
        foreach (var key in changed)
        {
            var after = rowOf(key);
            if (Equals(rows.GetValueOrDefault(key), after))
                continue;
            if (after is null)
                next.Remove(key);
            else
                next[key] = after;
        }
        return next.ToImmutable(); // the same object if nothing has changed
    }

    private SortedMap<string> IndexByNetwork(SortedMap<ServiceRoutes> services)
    {
        var index = Routes.ServicesByNetwork.ToBuilder();
        foreach (var service in MapDifference.Between(Routes.Services, services))
        {
            var (before, after) = (service.Before?.Networks ?? [], service.After?.Networks ?? []);
            foreach (var network in before.Except(after))
                index.Remove($"{network.Value}/{service.Key}");
            foreach (var network in after.Except(before))
                index[$"{network.Value}/{service.Key}"] = service.Key;
        }
        return index.ToImmutable();
    }

    private SortedMap<ImmutableArray<NetworkId>> NetworksByNodeAfter(
        StateSnapshot state, HashSet<string> nodes)
    {
        if (nodes.Count == 0)
            return NetworksByNode;
        var joined = NetworksByNode.ToBuilder();
        foreach (var node in nodes)
        {
            var networks = state.TasksOn(new(node)).Values.Where(task => task.Status.State.HoldsResources())
                .SelectMany(task => NetworksOf(state, task)).Distinct().ToImmutableArray();
            if (networks.IsEmpty)
                joined.Remove(node);
            else
                joined[node] = networks;
        }
        return joined.ToImmutable();
    }

    /// <summary>The cluster's networks that the task is on, also those on which it has no address yet.</summary>
    private static IEnumerable<NetworkId> NetworksOf(StateSnapshot state, ServiceTask task) =>
        state.SpecOf(task).Template.Networks
            .Where(joined => !NodeNetworks.Has(joined.Network)).Select(joined => new NetworkId(joined.Network))
            .Concat(task.Addresses.Select(address => address.Network));

    /// <returns>null also for a node that has not been assigned its overlay number yet</returns>
    private static RoutedNode? ToRouted(StateSnapshot state, Node? node) => node is null or { Number: 0 } ? null : new()
    {
        Number = node.Number,
        Address = node.Description.Networking is { DataAddress.Length: > 0 } networking
            ? networking.DataAddress
            : node.Status.Address,
        PublicKey = node.Description.Networking?.PublicKey ?? "",
        AllowsPlainOverlay = PlainOverlay.SettingOf(state, node),
    };

    private static RoutedTask? ToRouted(StateSnapshot state, AttachedContainer? container) =>
        container is not null && RouteChanges.IsReachable(state.Node(container.NodeId))
            ? new RoutedTask
            {
                Id = new TaskId(container.Endpoint),
                Node = state.Node(container.NodeId)!.Number,
                Addresses = [container.Address],
                Name = container.Names.FirstOrDefault(""),
                Aliases = [.. container.Names.Skip(1)],
                IsReady = true,
            }
            : null;

    /// <summary>Maps a service name (like a Kubernetes Service) without its backends, which nodes resolve.</summary>
    private static RoutedName? ToRouted(ServiceNameRecord? name) => name is null ? null : new RoutedName
    {
        Id = name.Id,
        Spec = name.Spec with { Labels = StringMap.Empty },
        Namespace = name.Namespace,
        Address = name.Address,
        Stack = name.Spec.Labels.GetValueOrDefault(StackLabels.Namespace, ""),
        CreatedAt = name.Meta.CreatedAt,
    };

    public static RoutedNetwork? ToRouted(SwarmNetwork? network) => network is null ? null : new RoutedNetwork
    {
        Id = network.Id,
        Number = network.Number,
        Name = network.Spec.Name,
        Namespace = network.Namespace,
        IsShared = !network.SharedWith.IsEmpty,
        Subnet = network.Subnet,
        ExtraSubnets = network.ExtraSubnets,
        Gateway = network.Gateway,
        Subnet6 = network.Subnet6,
        HidesIpv6 = !network.Spec.Ipv6,
        Gateway6 = network.Gateway6,
        Internal = network.Spec.Internal,
        Ingress = network.Spec.Ingress,
        Attachable = network.Spec.Attachable,
        Encrypted = network.Spec.IsEncrypted,
        EngineDriver = network.Spec.Driver == NetworkSpec.Overlay ? "" : network.Spec.Driver,
        ConfigFrom = network.Spec.ConfigFrom,
        Options = network.Spec.Options,
        Stack = network.Spec.Labels.GetValueOrDefault(StackLabels.Namespace, ""),
    };
}
