namespace Orchestrator.Control.Scheduling;

/// <summary>
/// The agent capability that a task requires if its network has a DNS name <c>primary.SERVICE</c>, which resolves to a
/// replicated database's primary. Agents before version 0.4 would forward that name to upstream DNS. Pure.
/// </summary>
internal static class PrimaryDnsRequirement
{
    public static AgentCapabilities Of(StateSnapshot state, ImmutableArray<SwarmNetwork> networks)
    {
        foreach (var network in networks)
            if (state.AllNamespaces.IndexEntries.StartingWith(IndexKey.OnPrimaries(network.Id)).Any())
                return AgentCapabilities.RoleProbes;
        return AgentCapabilities.None;
    }
}
