using Orchestrator.Control.Store;

namespace Orchestrator.Control.Scheduling;

/// <summary>An older node would send its tasks' queries for <c>primary.SERVICE</c> to upstream servers. Pure.</summary>
internal static class PrimaryNameNeeds
{
    /// <param name="networks">of the task</param>
    public static AgentAbilities Of(StateSnapshot state, ImmutableArray<SwarmNetwork> networks)
    {
        foreach (var network in networks)
            if (state.Unscoped.Claims.StartingWith(Claim.OnPrimaries(network.Id)).Any())
                return AgentAbilities.RoleProbes;
        return AgentAbilities.None;
    }
}
