namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>For the rollback of one service from swarmnet (<c>New</c>) to Docker Swarm (<c>Old</c>), finds the node
/// that has the data of each replica (slot) now. Adds a blocker wherever Swarm could not use that data.</summary>
/// <remarks>A "Swarm node" is a node id in Docker Swarm. A "host" is a host name in swarmnet.</remarks>
/// <param name="removed">the services that the rollback removes from swarmnet</param>
internal sealed class RollbackData(
    ImportState state, OldService service, IReadOnlyList<ServiceDto> removed, List<ImportFinding> findings)
{
    /// <returns>the value for <see cref="CutoverRecord.SlotNodes"/>; empty if no slot has a node</returns>
    public ImmutableArray<string> LocateSlots()
    {
        var swarmNodes = new List<string>();
        foreach (var slot in service.Slots)
        {
            var storages = TaskStorage.Of(service, slot, state.New).Where(storage => storage.IsOnHost).ToList();
            var volumes = storages.Where(item => item.Kind == StorageKind.Local).Select(item => item.Name).ToList();
            volumes.ForEach(volume => CheckVolume(volume, slot));
            var needsNode = storages.Count > 0 && !service.IsGlobal;
            swarmNodes.Add(needsNode ? UsableNodeOf(slot, volumes) ?? "" : "");
        }
        return swarmNodes.Exists(id => id.Length > 0) ? [.. swarmNodes] : [];
    }

    /// <returns>the Swarm node with the slot's data; null if it is unknown, or the rollback is blocked</returns>
    private string? UsableNodeOf(int slot, List<string> volumes)
    {
        var hosts = HostsOf(slot, volumes);
        var swarmNode = hosts is [var host] ? state.OldNode(host)?.Id : service.Record!.NodeOf(slot);
        if (hosts.Count > 1)
            return Block($"its volumes are on different nodes: {ImportState.Join(hosts)}");
        if (swarmNode is null)
            return Block($"its data is now on {hosts[0]}, which is not in the old swarm: move it back with swarmnet "
                + "volume move");
        if (swarmNode.Length == 0)
            return null;
        var name = state.Old.NodeName(swarmNode);
        if (state.Old.Node(swarmNode) is not { } node || !OldSwarm.IsAvailable(node))
            return Block($"its data is on {name}, which is not ready and active in the old swarm");
        var constraints = service.Spec.TaskTemplate?.Placement?.Constraints ?? [];
        if (constraints.FirstOrDefault(text => SwarmConstraint.Parse(text)?.Allows(node) == false) is { } constraint)
            return Block($"its data is now on {name}, which Swarm's constraint {constraint} excludes: move "
                + "it back with swarmnet volume move");
        if (state.IsReachable(swarmNode))
            volumes.ForEach(volume => CheckCopyOn(swarmNode, volume));
        return swarmNode;
    }

    /// <summary>The hosts of the slot's volumes, which may have moved since the cutover. Without a volume, the host
    /// of its last task in swarmnet. Empty if there is neither, so that only the cutover record has the node.</summary>
    private List<string> HostsOf(int slot, List<string> volumes)
    {
        var copies = volumes.SelectMany(volume => CurrentCopies(volume, slot)).ToList();
        if (copies.Count > 0 || state.New.Service(service.Name) is not { } imported)
            return [.. copies.Select(copy => copy.Node).Distinct()];
        var lastTask = state.New.Tasks.Where(task => task.ServiceId == imported.Id && task.Slot == slot)
            .Where(task => task.Status.ContainerStatus?.ContainerId.Length > 0).MaxBy(task => task.CreatedAt);
        return state.New.HostnameOf(lastTask?.NodeId) is { } host ? [host] : [];
    }

    /// <summary>The copies that swarmnet has assigned to the slot, or else those that all tasks share.</summary>
    private List<VolumeCopyDto> CurrentCopies(string volume, int slot)
    {
        var active = state.New.VolumeRecordsOf(volume).Where(NewCluster.IsActive).ToList();
        var assigned = active.FindAll(copy => service.IsGlobal || copy.Slots.Contains($"{service.Name}.{slot}"));
        return assigned.Count > 0 ? assigned : active.FindAll(copy => !copy.PerNode);
    }

    private void CheckVolume(string volume, int slot)
    {
        var subject = $"volume {volume}";
        foreach (var copy in state.New.VolumeRecordsOf(volume).Where(copy => copy.Operation is not null))
            findings.Block(subject, $"it is {copy.Operation}: wait until that has finished");
        foreach (var copy in CurrentCopies(volume, slot))
            if (copy.EngineName != volume)
                findings.Block(subject, $"its current data on {copy.Node} is in the Docker volume {copy.EngineName}, "
                    + $"but Swarm would mount {volume}: move it to a node that has no old copy");
            else if (copy.UsedBy.Concat(WritersOf(volume)).FirstOrDefault(StaysInSwarmnet) is { } user)
                findings.Block(
                    subject, $"{user} uses it in swarmnet too: remove that service, or roll it back as well");
    }

    private void CheckCopyOn(string swarmNode, string volume)
    {
        var (name, hosts) = (state.Old.NodeName(swarmNode), state.New.HostsWith(volume).ToList());
        if (!hosts.Contains(state.HostOf(swarmNode)!))
            findings.Block($"volume {volume}", $"it no longer exists on {name}");
        else if (hosts.Count > 1)
            findings.Note($"volume {volume}", $"Swarm starts on the copy on {name}, but may later move the "
                + "task to another copy unless a constraint prevents that");
    }

    /// <summary>The services that mount the volume read-write, even those without tasks, such as cron jobs.</summary>
    private IEnumerable<string> WritersOf(string volume) => state.New.Services
        .Where(item => item.Spec.Mounts().Any(mount => mount.Source == volume && !mount.ReadOnly))
        .Select(item => item.Spec.Name!);

    private bool StaysInSwarmnet(string serviceOrTask) =>
        removed.All(item => item.Spec.Name != serviceOrTask.Split('.')[0]);

    private string? Block(string text)
    {
        findings.Block(service.Subject, text);
        return null;
    }
}
