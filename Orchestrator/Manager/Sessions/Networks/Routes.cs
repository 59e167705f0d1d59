using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>An immutable snapshot of the cluster's network configuration, shared by all nodes' sessions. Unchanged
/// entries stay the same objects, so a comparison visits only the changed ones.</summary>
internal sealed record Routes
{
    public static Routes None { get; } = new();

    /// <summary>The port for overlay traffic between nodes.</summary>
    public int DataPort { get; init; } = Defaults.DataPort;

    /// <inheritdoc cref="NetworkUpdate.OpenPorts"/>
    public string? OpenPorts { get; init; }

    /// <summary>Keyed by ID, like the other maps.</summary>
    public SortedMap<RoutedNode> Nodes { get; init; } = SortedMap<RoutedNode>.Empty;

    public SortedMap<RoutedNetwork> Networks { get; init; } = SortedMap<RoutedNetwork>.Empty;

    public SortedMap<ServiceRoutes> Services { get; init; } = SortedMap<ServiceRoutes>.Empty;

    /// <summary>An index of <see cref="Services"/>: service IDs by <c>NETWORK/SERVICE</c>.</summary>
    public SortedMap<string> ServicesByNetwork { get; init; } = SortedMap<string>.Empty;

    /// <summary>Standalone containers.</summary>
    public SortedMap<RoutedTask> Containers { get; init; } = SortedMap<RoutedTask>.Empty;

    public SortedMap<RoutedName> Names { get; init; } = SortedMap<RoutedName>.Empty;

    public GatewayRoutes Gateway { get; init; } = GatewayRoutes.None;

    /// <summary>The services that are sent to every node with tasks on the network.</summary>
    public IEnumerable<string> ServicesOn(NetworkId network) =>
        ServicesByNetwork.StartingWith($"{network.Value}/").Select(pair => pair.Value);

    public bool AreSameAs(Routes other) =>
        DataPort == other.DataPort && ReferenceEquals(Nodes, other.Nodes) && ReferenceEquals(Networks, other.Networks)
        && ReferenceEquals(Services, other.Services) && ReferenceEquals(Containers, other.Containers)
        && ReferenceEquals(Gateway, other.Gateway) && ReferenceEquals(Names, other.Names)
        && OpenPorts == other.OpenPorts;
}
