using Orchestrator.Control.Store;

namespace Orchestrator.Control.Scheduling;

/// <summary>Avoids nodes before version 0.4, which forward queries for <c>primary.SERVICE</c> upstream. Pure.</summary>
internal static class PrimaryNameNeeds
{
    /// <param name="networks">the task's networks</param>
    public static AgentAbilities Of(StateSnapshot state, ImmutableArray<SwarmNetwork> networks)
    {
        foreach (var network in networks)
            if (state.Unscoped.Claims.StartingWith(Claim.OnPrimaries(network.Id)).Any())
                return AgentAbilities.RoleProbes;
        return AgentAbilities.None;
    }
}
