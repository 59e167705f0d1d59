using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>
/// All that there is to tell nodes of the networks, in rows that their sessions share. What was made from earlier ones
/// has the same object for a row that says the same: whoever compares them looks at what has changed only.
/// </summary>
internal sealed record Routes
{
    public static Routes None { get; } = new();

    /// <summary>Of the traffic between nodes.</summary>
    public int DataPort { get; init; } = Defaults.DataPort;

    /// <summary>By id, as what follows.</summary>
    public SortedMap<RoutedNode> Nodes { get; init; } = SortedMap<RoutedNode>.Empty;

    public SortedMap<RoutedNetwork> Networks { get; init; } = SortedMap<RoutedNetwork>.Empty;

    public SortedMap<ServiceRoutes> Services { get; init; } = SortedMap<ServiceRoutes>.Empty;

    /// <summary>Ids of services by <c>NETWORK/SERVICE</c>: it follows from <see cref="Services"/>.</summary>
    public SortedMap<string> ServicesByNetwork { get; init; } = SortedMap<string>.Empty;

    /// <summary>Containers that are no tasks.</summary>
    public SortedMap<RoutedTask> Containers { get; init; } = SortedMap<RoutedTask>.Empty;

    public SortedMap<RoutedName> Names { get; init; } = SortedMap<RoutedName>.Empty;

    public GatewayRoutes Gateway { get; init; } = GatewayRoutes.None;

    /// <summary>Services that every node with tasks on the network is told of.</summary>
    public IEnumerable<string> ServicesOn(NetworkId network) =>
        ServicesByNetwork.StartingWith($"{network.Value}/").Select(pair => pair.Value);

    public bool AreSameAs(Routes other) =>
        DataPort == other.DataPort && ReferenceEquals(Nodes, other.Nodes) && ReferenceEquals(Networks, other.Networks)
        && ReferenceEquals(Services, other.Services) && ReferenceEquals(Containers, other.Containers)
        && ReferenceEquals(Gateway, other.Gateway) && ReferenceEquals(Names, other.Names);
}
