using Orchestrator.Control.Gateway;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Scheduling.Explaining;

namespace Orchestrator.Control.Scheduling;

/// <summary>A scheduling run's view of networks and cluster-wide ports. Allocates task addresses.</summary>
/// <param name="addresses">the allocator for this state</param>
internal sealed class CycleNetworks(StateSnapshot state, TaskAddresses addresses)
{
    private readonly GatewayPlacement _gateway = GatewayPorts.PlacementOf(state);
    private ImmutableArray<Node>? _unencrypted;
    private HashSet<NodeId>? _cutOff;

    public StateSnapshot State => state;

    public ImmutableArray<Node> UnencryptedNodes => _unencrypted ??= NoEncryption.Of(state);

    public bool IsCutOff(Node node) =>
        (_cutOff ??= [.. PlainOverlay.CutOffNodes(state).Select(other => other.Id)]).Contains(node.Id);

    public SwarmNetwork? FirstFull(ImmutableArray<SwarmNetwork> networks)
    {
        foreach (var network in networks)
            if (!addresses.HasFree(network))
                return network;
        return null;
    }

    public string RemedyFor(SwarmNetwork full) => NetworkGrowth.RemedyFor(state, full);

    public ImmutableArray<NetworkAddress> AllocateAddresses(ImmutableArray<SwarmNetwork> networks) =>
        [.. networks.Select(addresses.Take)];

    /// <summary>The service that publishes the port on every node: in the routing mesh, or through the gateway (the
    /// ingress proxy), if no constraint limits that to some nodes.</summary>
    public Service? PublisherOf(HostPort port)
    {
        if (state.IndexEntries.TryGetValue(IndexKey.Port(port.Protocol, port.Number), out var owner))
            return state.Service(new ServiceId(owner));
        var isOnAllNodes = _gateway.Constraints.IsEmpty && _gateway.Uses(port.Protocol, port.Number);
        return isOnAllNodes ? RouteIndex.Of(state).AnyServiceWithDomain() : null;
    }

    public bool IsGatewayPort(HostPort port, Node node) =>
        _gateway.Uses(port.Protocol, port.Number) && _gateway.Includes(node) && RouteIndex.HasRoutes(state);
}
