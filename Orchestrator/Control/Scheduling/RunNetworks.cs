using Orchestrator.Control.Networks;
using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Scheduling;

/// <summary>What a run knows of the networks that tasks join and of ports that every node has, and what it gives.
/// </summary>
/// <param name="addresses">of this state</param>
internal sealed class RunNetworks(StateSnapshot state, TaskAddresses addresses)
{
    private ImmutableArray<Node>? _open;

    public ImmutableArray<Node> Open => _open ??= OpenNodes.Of(state);

    /// <summary>The first of the networks that has no address left.</summary>
    public SwarmNetwork? FirstFull(ImmutableArray<SwarmNetwork> networks)
    {
        foreach (var network in networks)
            if (!addresses.HasFree(network))
                return network;
        return null;
    }

    public string RemedyFor(SwarmNetwork full) => NetworkGrowth.RemedyFor(state, full);

    /// <summary>An address on each network, for one task.</summary>
    public ImmutableArray<NetworkAddress> Take(ImmutableArray<SwarmNetwork> networks) =>
        [.. networks.Select(addresses.Take)];

    /// <summary>The service that has the port on every node, whatever the address. Domains have 80 and 443.</summary>
    public Service? PublisherOf(HostPort port) =>
        state.Claims.TryGetValue(Claim.Port(port.Protocol, port.Number), out var owner)
            ? state.Service(new ServiceId(owner))
            : port is { Protocol: PortProtocol.Tcp, Number: GatewayRules.HttpPort or GatewayRules.HttpsPort }
                ? RouteIndex.Of(state).AnyOwner()
                : null;
}
