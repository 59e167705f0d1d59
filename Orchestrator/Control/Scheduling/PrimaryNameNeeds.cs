using Orchestrator.Control.Store;

namespace Orchestrator.Control.Scheduling;

/// <summary>
/// The DNS name <c>primary.SERVICE</c> leads to a replicated database's primary. Nodes before version 0.4 forward it to
/// upstream DNS, so tasks on a network with such a name must avoid these nodes. Pure.
/// </summary>
internal static class PrimaryNameNeeds
{
    public static AgentAbilities Of(StateSnapshot state, ImmutableArray<SwarmNetwork> networks)
    {
        foreach (var network in networks)
            if (state.Unscoped.Claims.StartingWith(Claim.OnPrimaries(network.Id)).Any())
                return AgentAbilities.RoleProbes;
        return AgentAbilities.None;
    }
}
