namespace Orchestrator.Control.Scheduling;

/// <summary>
/// Finds the capabilities that a node's agent needs to resolve the Kubernetes Services (<see cref="ServiceNameSpec"/>)
/// on a task's networks. An older agent would resolve such a DNS name to a workload of that name, or not at all. Pure.
/// </summary>
public static class ServiceNameRequirements
{
    /// <summary>Kubernetes Services need version 0.3. One that targets a single replica needs version 0.4, which is
    /// recognized by its unrelated capability DataSafety.</summary>
    private const AgentCapabilities Version04 = AgentCapabilities.ServiceNames | AgentCapabilities.DataSafety;

    /// <returns>None if all nodes have the required capabilities</returns>
    public static AgentCapabilities Of(StateSnapshot state, ImmutableArray<SwarmNetwork> networks)
    {
        if (networks.IsEmpty)
            return AgentCapabilities.None;
        var kubeServices = state.AllNamespaces.All(StoredKinds.ServiceNames);
        // This runs for every service with pending tasks, so the smaller table is scanned first.
        if (state.Nodes.Count < kubeServices.Count && AllNodesHave(state, Version04))
            return AgentCapabilities.None;
        var needed = AgentCapabilities.None;
        foreach (var kubeService in kubeServices.Values)
            if (networks.Any(network => network.Id == kubeService.Spec.Network))
                needed |= Of(kubeService.Spec);
        return needed == AgentCapabilities.None || AllNodesHave(state, needed) ? AgentCapabilities.None : needed;
    }

    public static AgentCapabilities Of(ServiceNameSpec kubeService) =>
        kubeService.Services.Any(SlotTargets.HasSlot) ? Version04 : AgentCapabilities.ServiceNames;

    private static bool AllNodesHave(StateSnapshot state, AgentCapabilities capabilities) =>
        state.Nodes.Values.All(node => node.Description.Capabilities.HasFlag(capabilities));
}
