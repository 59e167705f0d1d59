namespace Orchestrator.Control.Scheduling;

/// <summary>Keeps tasks that need the HTTP proxy (gateway) off nodes that lack it (0.2 or earlier). Pure.</summary>
/// <remarks>There, a task would stop without draining, and its calls would bypass the service mesh.</remarks>
internal static class GatewayRequirements
{
    /// <param name="current">the service's current spec</param>
    public static AgentCapabilities Of(StateSnapshot state, ServiceSpec current, ImmutableArray<SwarmNetwork> networks)
    {
        if (networks.IsEmpty || state.Format < Formats.Gateway || !state.Nodes.Values.Any(LacksProxy))
            return AgentCapabilities.None;
        var needsProxy = GatewayOptions.Domains.IsSet(current) || state.AllNamespaces.Services.Values.Any(IsMeshPeer);
        return needsProxy ? AgentCapabilities.Gateway : AgentCapabilities.None;

        bool IsMeshPeer(Service service) => HttpOptions.Ports.IsSet(service.Spec) && service.VirtualAddresses.Any(
            address => networks.Any(network => network.Id == address.Network && !network.Spec.Ingress));
    }

    private static bool LacksProxy(Node node) => !node.Description.Capabilities.HasFlag(AgentCapabilities.Gateway);
}
