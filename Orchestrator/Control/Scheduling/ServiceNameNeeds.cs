using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Scheduling;

/// <summary>An older node would resolve a service name to a service of that name, or not at all. Pure.</summary>
internal static class ServiceNameNeeds
{
    /// <param name="networks">of the task</param>
    public static AgentAbilities Of(StateSnapshot state, ImmutableArray<SwarmNetwork> networks)
    {
        var needs = AgentAbilities.None;
        if (networks.IsEmpty)
            return needs;
        foreach (var name in state.Unscoped.All(StoredKinds.ServiceNames).Values)
            if (networks.Any(network => network.Id == name.Spec.Network))
                needs |= Of(name.Spec);
        return needs != AgentAbilities.None
            && state.Nodes.Values.Any(node => !node.Description.Abilities.HasFlag(needs))
            ? needs
            : AgentAbilities.None;
    }

    public static AgentAbilities Of(ServiceNameSpec name) => name.Services.Any(SlotTargets.HasSlot)
        ? AgentAbilities.ServiceNames | AgentAbilities.DataSafety
        : AgentAbilities.ServiceNames;
}
