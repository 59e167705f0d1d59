namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>Finds the Swarm node with the data of each replica (slot) of a Swarm service, from its tasks.</summary>
internal static class SlotNodes
{
    /// <summary>Prefers the nodes of running tasks, then those in the cutover record, then ended tasks'.</summary>
    /// <returns>a node id for each slot from 1, "" if unknown; empty if the service needs no particular node</returns>
    public static string[] Of(ImportState state, OldService service, List<ImportFinding> findings)
    {
        var storages = TaskStorage.Of(service, state.New).Where(storage => storage.IsOnHost).ToList();
        if (service.IsGlobal || storages.Count == 0)
            return [];
        var nodes = service.Slots.Select(slot => service.Record?.NodeOf(slot) ?? "").ToArray();
        // During and after a cutover, only the record counts. In a rollback, Swarm runs tasks again.
        if (service.Record is { IsRollingBack: false })
            return nodes;
        var running = state.Old.RunningOf(service);
        foreach (var task in running.Where(task => task.Slot >= 1 && task.Slot <= nodes.Length))
            nodes[task.Slot - 1] = task.NodeId!;
        // Scaling down leaves gaps in Swarm's slots, such as 1 and 3, but both systems number new tasks from 1.
        foreach (var task in running.Where(task => task.Slot > nodes.Length))
            if (storages.Exists(storage => storage.IsPerSlot))
                findings.Block(service.Subject, $"slot {task.Slot} has its own data, but new tasks get the slots 1 to "
                    + $"{nodes.Length}: scale the service to {task.Slot} replicas first");
            else if (nodes.Contains(""))
                nodes[Array.IndexOf(nodes, "")] = task.NodeId!;
        // Ended tasks count only for host paths, because VolumePlanner searches the nodes for a volume.
        if (storages.TrueForAll(storage => storage.Kind == StorageKind.HostPath))
            FillFromEndedTasks(state.Old, service, nodes);
        return nodes;
    }

    private static void FillFromEndedTasks(OldSwarm swarm, OldService service, string[] nodes)
    {
        foreach (var task in swarm.NewestPerSlot(service, task => task.Status.ContainerStatus?.ContainerId.Length > 0))
            if (nodes.ElementAtOrDefault(task.Slot - 1) == "")
                nodes[task.Slot - 1] = task.NodeId ?? "";
    }
}
