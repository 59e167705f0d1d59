using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Scheduling;

/// <summary>Keeps tasks off the nodes of a version that has no proxy. Pure.</summary>
internal static class GatewayNeeds
{
    /// <summary>
    /// Such a node would not wait for a task's requests before stopping it, and calls from its tasks would bypass the
    /// mesh.
    /// </summary>
    /// <param name="current">the service's current spec</param>
    /// <param name="networks">of the task</param>
    public static AgentAbilities Of(StateSnapshot state, ServiceSpec current, ImmutableArray<SwarmNetwork> networks) =>
        !networks.IsEmpty && state.Level >= Formats.Gateway && state.Nodes.Values.Any(LacksProxy)
        && (GatewayOptions.Domains.IsSet(current) || state.Unscoped.Services.Values.Any(
            service => HttpOptions.Ports.IsSet(service.Spec) && service.VirtualAddresses.Any(
                address => networks.Any(network => network.Id == address.Network && !network.Spec.Ingress))))
            ? AgentAbilities.Gateway
            : AgentAbilities.None;

    private static bool LacksProxy(Node node) => !node.Description.Abilities.HasFlag(AgentAbilities.Gateway);
}
