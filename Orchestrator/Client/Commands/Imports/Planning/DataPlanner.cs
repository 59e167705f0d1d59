namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>Ties a local volume to the node that has its data, like a PersistentVolume's node affinity.</summary>
/// <param name="NodeId">the id of the swarmnet node</param>
internal sealed record VolumeBinding(string Name, string NodeId, string Host);

/// <summary>Plans an import from Docker Swarm to swarmnet so that each replica (slot) stays on the node that has its
/// data. Each node can have its own copy of a local volume, so the planner must choose which copy to use.</summary>
/// <remarks>A local variable "node" holds a Swarm node ID, and "host" the host name of a swarmnet node. "Old" types and
/// members describe Swarm, and "new" ones swarmnet. A service that has left Swarm is already imported.</remarks>
internal sealed class DataPlanner
{
    private readonly ImportState _state;

    /// <summary>For each slot from 1, the Swarm node with its data, or "" if unknown. It is first filled from the
    /// service's tasks. <see cref="Bind"/> then fills the gaps from the locations of the volumes.</summary>
    private readonly Dictionary<OldService, string[]> _slotNodes = [];

    public DataPlanner(ImportState state, IReadOnlyList<OldService> services)
    {
        _state = state;
        foreach (var service in services)
            _slotNodes[service] = NodesFromTasks(service);
        var uses =
            from service in services
            from slot in service.Slots
            from storage in TaskStorage.Of(service, slot, state.New)
            where storage.Kind == StorageKind.Local
            group new VolumeUse(service, slot) by storage.Name;
        foreach (var volume in uses.OrderBy(volume => volume.Key, StringComparer.Ordinal))
            PlanVolume(volume.Key, [.. volume.Distinct()]);
        foreach (var service in services.Where(service => !service.HasLeftSwarm))
            CheckService(service);
    }

    public List<VolumeBinding> Bindings { get; } = [];

    public List<ImportFinding> Findings { get; } = [];

    private OldSwarm Swarm => _state.Old;

    private NewCluster Swarmnet => _state.New;

    public ImmutableArray<string> SlotNodesOf(OldService service) => [.. _slotNodes[service]];

    public IReadOnlyList<string> HostsOf(OldService service) =>
        [.. _slotNodes[service].Select(_state.HostOf).OfType<string>().Distinct().Order(StringComparer.Ordinal)];

    /// <summary>Whether the service needs a placement constraint to stay with its data, beyond the bindings.</summary>
    public bool NeedsConstraint(OldService service) => HostsOf(service).Count > 0
        && TaskStorage.Of(service, Swarmnet).Any(storage => storage.Kind == StorageKind.HostPath
            || (storage is { Kind: StorageKind.Local, IsPerSlot: false } && HostsOf(service).Count > 1));

    /// <summary>Prefers the nodes of running tasks, then the saved nodes, then those of ended tasks.</summary>
    private string[] NodesFromTasks(OldService service)
    {
        var storages = TaskStorage.Of(service, Swarmnet).Where(storage => storage.IsOnHost).ToList();
        if (service.IsGlobal || storages.Count == 0)
            return [];
        var saved = service.Record; // the checkpoint of an earlier import
        var slotNodes = service.Slots.Select(slot => saved?.SlotNodes.ElementAtOrDefault(slot - 1) ?? "").ToArray();
        // During and after a cutover, only the saved nodes count, unless the cutover is being rolled back (Returning).
        if (saved is { Phase: not CutoverPhase.Returning })
            return slotNodes;
        AssignRunningTasks(service, slotNodes, hasDataPerSlot: storages.Exists(storage => storage.IsPerSlot));
        if (storages.TrueForAll(storage => storage.Kind == StorageKind.HostPath)) // FindCopies locates volumes instead
            AssignEndedTasks(service, slotNodes);
        return slotNodes;
    }

    private void AssignRunningTasks(OldService service, string[] slotNodes, bool hasDataPerSlot)
    {
        var running = Swarm.RunningOf(service);
        foreach (var task in running.Where(task => task.Slot >= 1 && task.Slot <= slotNodes.Length))
            slotNodes[task.Slot - 1] = task.NodeId!;
        // Scaling down leaves gaps in Swarm's slots, but both systems number new tasks from 1.
        foreach (var task in running.Where(task => task.Slot > slotNodes.Length))
            if (hasDataPerSlot)
                Block($"service {service.Name}", $"slot {task.Slot} has its own data, but new tasks get the slots 1 to "
                    + $"{slotNodes.Length}: scale the service to {task.Slot} replicas first");
            else if (Array.IndexOf(slotNodes, "") is >= 0 and var freeIndex)
                slotNodes[freeIndex] = task.NodeId!;
    }

    private void AssignEndedTasks(OldService service, string[] slotNodes)
    {
        foreach (var task in Swarm.NewestPerSlot(service, task => task.Status.ContainerStatus?.ContainerId.Length > 0))
            if (slotNodes.ElementAtOrDefault(task.Slot - 1) == "")
                slotNodes[task.Slot - 1] = task.NodeId ?? "";
    }

    /// <summary>Binds the volume to a node if only one copy is used. Otherwise each node keeps its own copy.</summary>
    private void PlanVolume(string name, List<VolumeUse> allUses)
    {
        var subject = $"volume {name}";
        var uses = allUses.FindAll(use => !use.Service.HasLeftSwarm);
        if (uses.Count == 0)
            return;
        var replicated = uses.FindAll(use => !use.Service.IsGlobal);
        var nodes = ChooseNodes(name, replicated);
        foreach (var node in nodes.Where(_state.IsReachable))
            if (!Swarmnet.HostsWith(name).Contains(_state.HostOf(node)))
                Block(subject, $"it does not exist on node {Swarm.NodeName(node)}");
        var hasSingleReplicaUser = replicated.Exists(use => use.Service.Replicas is not > 1);
        if (nodes is [var only])
            Bind(name, only, replicated);
        else if (nodes.Count > 1 && hasSingleReplicaUser)
            Block(subject, $"{ImportState.Join(replicated.Select(use => use.Service.Name))} use different copies, on "
                + $"{NodeNames(nodes)}, but swarmnet keeps one copy of such a volume: give each copy its own name");
        if (nodes.Count > 1 || uses.Exists(use => use.Service.IsGlobal))
            CheckPerNodeCopies(name, nodes);
        WarnOfOtherWriters(name);
    }

    /// <summary>Chooses the Swarm nodes whose copies are used. <c>--volume</c> takes precedence over the nodes of the
    /// tasks. Without either, all nodes are searched for the volume.</summary>
    private List<string> ChooseNodes(string name, List<VolumeUse> uses)
    {
        var nodes = uses.Select(NodeOf).Where(node => node.Length > 0).Distinct().ToList();
        if (_state.VolumeChoices.TryGetValue(name, out var choice))
            return ApplyUserChoice(name, choice, nodes);
        if (nodes.Count == 0 && uses.Count > 0)
            return FindCopies(name);
        if (nodes is [var usedNode] && uses.Find(use => NodeOf(use).Length == 0) is { } withoutTask)
            CheckReplicaWithoutTask(name, withoutTask, usedNode);
        return nodes;
    }

    private List<string> ApplyUserChoice(string name, string choice, List<string> nodes)
    {
        var chosen = Swarm.Nodes.Where(node => NameSearch.NameOf(node) == choice || node.Id == choice)
            .MinBy(node => node.Status.State == "down"); // a host that rejoined is also listed under its old, down node
        if (chosen is not null && nodes.TrueForAll(node => node == chosen.Id))
            return [chosen.Id];
        Block($"volume {name}", chosen is null
            ? $"--volume names {choice}, which is not a node of the old swarm"
            : $"--volume names {choice}, but Swarm uses the copy on {NodeNames(nodes)}");
        return nodes;
    }

    /// <summary>Blocks the import if a replica without a task may have its own data in an unused copy.</summary>
    private void CheckReplicaWithoutTask(string name, VolumeUse replica, string usedNode)
    {
        var otherHosts = Swarmnet.HostsWith(name).Where(host => host != _state.HostOf(usedNode)).ToList();
        if (otherHosts.Count > 0)
            Block($"volume {name}",
                $"{replica.Service.Name}.{replica.Slot} has no running task, and its data may be the copy on "
                + $"{ImportState.Join(otherHosts)}: start it first, or let it share the copy in use with --volume "
                + $"{name}={Swarm.NodeName(usedNode)}");
    }

    /// <summary>Warns of standalone and job containers. Other Swarm services are checked elsewhere.</summary>
    private void WarnOfOtherWriters(string name)
    {
        var writers = Swarmnet.Engines.Containers.Where(container => !container.IsSwarmnet
            && !Swarm.Services.Any(service => service.Id == container.ServiceId && !Swarm.IsJob(service))
            && container.Volumes.Any(mount => mount.Source == name && !mount.ReadOnly));
        foreach (var writer in writers)
            Findings.Add(ImportFinding.Warning(ImportRisks.SharedData, $"volume {name}",
                $"container {writer.Name} on {writer.Host} also writes to it, and is not stopped"));
    }

    /// <summary>Locates a volume that no task uses now. Ended tasks do not show which copy is valid.</summary>
    private List<string> FindCopies(string name)
    {
        var copies = Swarmnet.HostsWith(name).Select(_state.OldNode).OfType<NodeDto>().Select(node => node.Id).ToList();
        var unreachable = Swarm.Nodes.Where(node => !_state.IsReachable(node.Id)).Select(node => node.Id).ToList();
        if (copies.Count > 1 || unreachable.Count > 0)
        {
            Block($"volume {name}", "no task uses it now, and "
                + (copies.Count > 1 ? $"it exists on {NodeNames(copies)}" : $"it may exist on {NodeNames(unreachable)}")
                + $": choose the copy with --volume {name}=NODE");
            return [];
        }
        if (copies.Count == 0)
            Findings.Add(new($"volume {name}", "it does not exist yet, so its first task creates it"));
        return copies;
    }

    private void Bind(string name, string node, List<VolumeUse> uses)
    {
        var subject = $"volume {name}";
        foreach (var use in uses)
            if (NodeOf(use).Length == 0 || NodeOf(use) == node)
                _slotNodes[use.Service][use.Slot - 1] = node;
            else
                Block(subject, $"it is on {Swarm.NodeName(node)}, but other data of {use.Service.Name} is on "
                    + Swarm.NodeName(NodeOf(use)));
        if (_state.NewNode(node) is not { Description.Hostname: { } host } target)
            return; // CheckService reports the missing node
        CheckUnusedInSwarmnet(name, target.Id);
        var otherHosts = Swarmnet.HostsWith(name).Where(other => other != host).ToList();
        if (otherHosts.Count > 0)
            Findings.Add(new(subject, $"the data on {host} is used, and the other copies, on "
                + $"{ImportState.Join(otherHosts)}, are left alone"));
        Bindings.Add(new(name, target.Id, host));
    }

    /// <summary>Blocks the import if the volume is busy, or is used on another node or by a service that was not
    /// imported. <c>UsedBy</c> holds task names of the form <c>SERVICE.SLOT</c>.</summary>
    private void CheckUnusedInSwarmnet(string name, string targetId)
    {
        var imported = Swarm.Services.Where(old => old.HasLeftSwarm).Select(old => old.Name).ToHashSet();
        foreach (var copy in Swarmnet.VolumeRecordsOf(name))
            if (copy.Operation is { } operation)
                Block($"volume {name}", $"it is {operation}");
            else if (copy.UsedBy.Any(task => copy.NodeId != targetId || !imported.Contains(task.Split('.')[0])))
                Block($"volume {name}",
                    $"swarmnet already uses it on {copy.Node}, for {string.Join(", ", copy.UsedBy)}");
    }

    /// <summary>Blocks the import if swarmnet already tracks the volume and might not mount a node's copy.</summary>
    private void CheckPerNodeCopies(string name, List<string> nodes)
    {
        var hosts = nodes.Select(_state.HostOf).ToList();
        if (Swarmnet.VolumeRecordsOf(name).FirstOrDefault(Conflicts) is { } other)
            Block($"volume {name}", $"each node has its own copy, but swarmnet has another record of it on "
                + $"{other.Node}, so tasks might not get those copies: see swarmnet volume ls");
        else
            Findings.Add(new($"volume {name}", "each node keeps its own copy"));

        bool Conflicts(VolumeCopyDto copy) => !NewCluster.IsActive(copy) || copy.EngineName != name || !FitsHosts(copy);

        // swarmnet runs the replicas listed in Slots next to their copy, so that copy must be on a planned host.
        // Unless a copy is per node, swarmnet runs all tasks next to it, so its host must be the only planned one.
        bool FitsHosts(VolumeCopyDto copy) => copy.PerNode
            ? copy.Slots.Count == 0 || hosts.Contains(copy.Node)
            : nodes.Count == 1 && hosts.Contains(copy.Node);
    }

    private void CheckService(OldService service)
    {
        var subject = $"service {service.Name}";
        var storages = TaskStorage.Of(service, Swarmnet).DistinctBy(storage => storage.Mount).ToList();
        foreach (var storage in storages.Where(storage => storage.Kind == StorageKind.Renamed)) // has a template
            Block(subject, $"the mount source {storage.Mount.Source} may get another value in swarmnet, where ids "
                + "differ: use a fixed name, or one with .Service.Name, .Task.Slot or .Node.Hostname");
        if (!storages.Exists(storage => storage.IsOnHost))
            return;
        var runningNodes = Swarm.RunningOf(service).Select(task => task.NodeId!);
        foreach (var node in _slotNodes[service].Concat(runningNodes).Where(node => node.Length > 0).Distinct())
            if (NodeProblem(service, node, storages.Exists(storage => storage.IsPerHostname)) is { } problem)
                Block(subject, problem);
        foreach (var storage in storages.Where(storage => storage.Kind == StorageKind.HostPath && !service.IsGlobal))
            if (storage.IsPerSlot && HostsOf(service).Count > 1)
                Block(subject, $"each slot has its own {storage.Mount.Source}, on different nodes, and swarmnet keeps "
                    + "slots only with named local volumes");
            else if (HostsOf(service).Count == 0)
                Findings.Add(ImportFinding.Warning(ImportRisks.Placement, subject,
                    $"it writes to {storage.Name} on its host, and no task shows which host that is"));
    }

    /// <returns>why swarmnet might not find the service's data on that node; null if it will</returns>
    private string? NodeProblem(OldService service, string node, bool mountsByHostname)
    {
        if (!_state.IsReachable(node))
            return $"its data is on {Swarm.NodeName(node)}, which " + (_state.HostOf(node) is null
                ? "is not a swarmnet node: join that host"
                : "swarmnet cannot reach through Docker: see swarmnet node ls");
        if (Swarm.RunningOf(service).Any(task => task.NodeId == node && LacksContainer(task)))
            return $"swarmnet's node {_state.HostOf(node)} does not have its container, so it may be "
                + "another host with the same name, or the task has just ended";
        if (mountsByHostname && _state.HostOf(node) != Swarm.NodeName(node))
            return $"a mount uses the host name, and {Swarm.NodeName(node)} is {_state.HostOf(node)} "
                + "in swarmnet";
        return null;
    }

    private bool LacksContainer(TaskDto task) => task.Status.State == "running"
        && Swarmnet.Engines.Containers.All(container => container.Id != task.Status.ContainerStatus?.ContainerId);

    private string NodeOf(VolumeUse use) => _slotNodes[use.Service][use.Slot - 1];

    private string NodeNames(IEnumerable<string> nodes) => ImportState.Join(nodes.Select(Swarm.NodeName));

    private void Block(string subject, string text) => Findings.Add(ImportFinding.Blocker(subject, text));

    private sealed record VolumeUse(OldService Service, int Slot);
}
