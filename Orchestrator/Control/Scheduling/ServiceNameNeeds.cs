using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Scheduling;

/// <summary>
/// Finds the agent features that a node needs to resolve the service names (like Kubernetes Services) on a task's
/// networks. Service names need version 0.3, or version 0.4 if they target one replica. An older node would resolve
/// the name to a service with the same name, or not at all. Pure.
/// </summary>
public static class ServiceNameNeeds
{
    private const AgentAbilities ReplicaTargetAbilities = AgentAbilities.ServiceNames | AgentAbilities.DataSafety;

    public static AgentAbilities Of(StateSnapshot state, ImmutableArray<SwarmNetwork> networks)
    {
        var abilities = AgentAbilities.None;
        if (networks.IsEmpty)
            return abilities;
        var names = state.Unscoped.All(StoredKinds.ServiceNames);
        // This runs for every waiting service, so the smaller table is scanned first.
        if (state.Nodes.Count < names.Count && AllNodesHave(state, ReplicaTargetAbilities))
            return abilities;
        foreach (var name in names.Values)
            if (networks.Any(network => network.Id == name.Spec.Network))
                abilities |= Of(name.Spec);
        return abilities == AgentAbilities.None || AllNodesHave(state, abilities) ? AgentAbilities.None : abilities;
    }

    public static AgentAbilities Of(ServiceNameSpec name) =>
        name.Services.Any(SlotTargets.HasSlot) ? ReplicaTargetAbilities : AgentAbilities.ServiceNames;

    private static bool AllNodesHave(StateSnapshot state, AgentAbilities abilities) =>
        state.Nodes.Values.All(node => node.Description.Abilities.HasFlag(abilities));
}
