using Orchestrator.Control.Store;

namespace Orchestrator.Control.Scheduling;

/// <summary>An older node would resolve a service name to a service of that name, or not at all. Pure.</summary>
internal static class ServiceNameNeeds
{
    /// <param name="networks">of the task</param>
    public static AgentAbilities Of(StateSnapshot state, ImmutableArray<SwarmNetwork> networks) =>
        !networks.IsEmpty && state.Unscoped.All(StoredKinds.ServiceNames).Values.Any(
            name => networks.Any(network => network.Id == name.Spec.Network))
        && state.Nodes.Values.Any(node => !node.Description.Abilities.HasFlag(AgentAbilities.ServiceNames))
            ? AgentAbilities.ServiceNames
            : AgentAbilities.None;
}
