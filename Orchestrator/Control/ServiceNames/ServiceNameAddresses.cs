using System.Diagnostics.CodeAnalysis;
using Orchestrator.Control.Networks;

namespace Orchestrator.Control.ServiceNames;

/// <summary>Allocates the virtual IP of a service name, like the ClusterIP of a Kubernetes Service. Pure.</summary>
public static class ServiceNameAddresses
{
    /// <param name="growth">adds a subnet if the network is full; must come last in the transaction</param>
    public static bool TryFind(
        StateSnapshot state, SwarmNetwork network, string owner, [NotNullWhen(true)] out NetworkAddress? address,
        out ImmutableArray<Change> growth)
    {
        growth = [];
        if (FreeAddress.TryFind(state, network, owner, out address))
            return true;
        growth = NetworkGrowth.Of(state.AllNamespaces, [network]);
        return growth is [{ Value: SwarmNetwork grown }, ..] && FreeAddress.TryFind(state, grown, owner, out address);
    }
}
