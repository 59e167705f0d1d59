using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Scheduling;

/// <summary>
/// Finds the agent features that a node needs to resolve the service names (like Kubernetes Services) on a task's
/// networks. Service names need version 0.3, or version 0.4 if they target one replica. An older node would resolve
/// the name to a service with the same name, or not at all. Pure.
/// </summary>
public static class ServiceNameRequirements
{
    private const AgentCapabilities ReplicaTargetCapabilities = AgentCapabilities.ServiceNames | AgentCapabilities.DataSafety;

    public static AgentCapabilities Of(StateSnapshot state, ImmutableArray<SwarmNetwork> networks)
    {
        var capabilities = AgentCapabilities.None;
        if (networks.IsEmpty)
            return capabilities;
        var names = state.AllNamespaces.All(StoredKinds.ServiceNames);
        // This runs for every waiting service, so the smaller table is scanned first.
        if (state.Nodes.Count < names.Count && AllNodesHave(state, ReplicaTargetCapabilities))
            return capabilities;
        foreach (var name in names.Values)
            if (networks.Any(network => network.Id == name.Spec.Network))
                capabilities |= Of(name.Spec);
        return capabilities == AgentCapabilities.None || AllNodesHave(state, capabilities) ? AgentCapabilities.None : capabilities;
    }

    public static AgentCapabilities Of(ServiceNameSpec name) =>
        name.Services.Any(SlotTargets.HasSlot) ? ReplicaTargetCapabilities : AgentCapabilities.ServiceNames;

    private static bool AllNodesHave(StateSnapshot state, AgentCapabilities capabilities) =>
        state.Nodes.Values.All(node => node.Description.Capabilities.HasFlag(capabilities));
}
