using Orchestrator.Control.Store;

namespace Orchestrator.Control.Scheduling;

/// <summary>An older node would send its tasks' queries for <c>primary.SERVICE</c> to upstream servers. Pure.</summary>
internal static class PrimaryNameNeeds
{
    /// <param name="networks">of the task</param>
    public static AgentAbilities Of(StateSnapshot state, ImmutableArray<SwarmNetwork> networks)
    {
        if (networks.IsEmpty || state.Level < Formats.DataSafety
            || state.Nodes.Values.All(node => node.Description.Abilities.HasFlag(AgentAbilities.RoleProbes)))
            return AgentAbilities.None;
        var hasName = state.Unscoped.Services.Values.Any(service =>
            service.PrimaryAddresses.Any(address => networks.Any(network => network.Id == address.Network)));
        return hasName ? AgentAbilities.RoleProbes : AgentAbilities.None;
    }
}
