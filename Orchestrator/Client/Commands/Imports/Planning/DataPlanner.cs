namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>Ties a local volume to the node that has its data, like a PersistentVolume's node affinity.</summary>
/// <param name="NodeId">the id of the swarmnet node</param>
internal sealed record VolumeBinding(string Name, string NodeId, string Host);

/// <summary>Plans an import from Docker Swarm to swarmnet so that each replica (slot) stays on the node that has its
/// data. Each node can have its own copy of a local volume, so the planner must choose which copy to use.</summary>
/// <remarks>"Old" types and members describe Swarm. A service that has left Swarm is already imported.</remarks>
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
        var isRollingBack = saved is { Phase: CutoverPhase.Returning };
        if (saved is not null && !isRollingBack) // during and after a cutover, only the saved nodes count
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
        var usedNodes = ChooseNodes(name, replicated);
        foreach (var swarmNode in usedNodes.Where(_state.IsReachable))
            if (!Swarmnet.HostsWith(name).Contains(_state.HostOf(swarmNode)))
                Block(subject, $"it does not exist on node {Swarm.NodeName(swarmNode)}");
        var hasSingleReplicaUser = replicated.Exists(use => use.Service.Replicas is not > 1);
        if (usedNodes is [var only])
            Bind(name, only, replicated);
        else if (usedNodes.Count > 1 && hasSingleReplicaUser)
            Block(subject, $"{ImportState.Join(replicated.Select(use => use.Service.Name))} use different copies, on "
                + $"{NodeNames(usedNodes)}, but swarmnet keeps one copy of such a volume: give each copy its own name");
        if (usedNodes.Count > 1 || uses.Exists(use => use.Service.IsGlobal))
            CheckPerNodeCopies(name, usedNodes);
        WarnOfOtherWriters(name);
    }

    /// <summary>Chooses the Swarm nodes whose copies are used. <c>--volume</c> takes precedence over the nodes of the
    /// tasks. Without either, all nodes are searched for the volume.</summary>
    private List<string> ChooseNodes(string name, List<VolumeUse> uses)
    {
        var swarmNodes = uses.Select(NodeOf).Where(id => id.Length > 0).Distinct().ToList();
        if (_state.VolumeChoices.TryGetValue(name, out var choice))
            return ApplyUserChoice(name, choice, swarmNodes);
        if (swarmNodes.Count == 0 && uses.Count > 0)
            return FindCopies(name);
        if (swarmNodes is [var usedNode] && uses.Find(use => NodeOf(use).Length == 0) is { } withoutTask)
            CheckReplicaWithoutTask(name, withoutTask, usedNode);
        return swarmNodes;
    }

    private List<string> ApplyUserChoice(string name, string choice, List<string> swarmNodes)
    {
        var chosen = Swarm.Nodes.Where(node => NameSearch.NameOf(node) == choice || node.Id == choice)
            .MinBy(node => node.Status.State == "down"); // a host that rejoined is also listed under its old, down node
        if (chosen is not null && swarmNodes.TrueForAll(id => id == chosen.Id))
            return [chosen.Id];
        Block($"volume {name}", chosen is null
            ? $"--volume names {choice}, which is not a node of the old swarm"
            : $"--volume names {choice}, but Swarm uses the copy on {NodeNames(swarmNodes)}");
        return swarmNodes;
    }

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

    private void Bind(string name, string swarmNode, List<VolumeUse> uses)
    {
        var subject = $"volume {name}";
        foreach (var use in uses)
            if (NodeOf(use).Length == 0 || NodeOf(use) == swarmNode)
                _slotNodes[use.Service][use.Slot - 1] = swarmNode;
            else
                Block(subject, $"it is on {Swarm.NodeName(swarmNode)}, but other data of {use.Service.Name} is on "
                    + Swarm.NodeName(NodeOf(use)));
        if (_state.NewNode(swarmNode) is not { Description.Hostname: { } host } swarmnetNode)
            return; // CheckService reports the missing node
        CheckUnusedInSwarmnet(name, swarmnetNode.Id);
        var otherHosts = Swarmnet.HostsWith(name).Where(other => other != host).ToList();
        if (otherHosts.Count > 0)
            Findings.Add(new(subject, $"the data on {host} is used, and the other copies, on "
                + $"{ImportState.Join(otherHosts)}, are left alone"));
        Bindings.Add(new(name, swarmnetNode.Id, host));
    }

    /// <remarks><c>UsedBy</c> holds task names of the form <c>SERVICE.SLOT</c>.</remarks>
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

    /// <summary>Lets each node keep its own copy, unless swarmnet already has a conflicting record of one.</summary>
    private void CheckPerNodeCopies(string name, List<string> swarmNodes)
    {
        var plannedHosts = swarmNodes.Select(_state.HostOf).ToList();
        if (Swarmnet.VolumeRecordsOf(name).FirstOrDefault(Conflicts) is { } other)
            Block($"volume {name}", $"each node has its own copy, but swarmnet has another record of it on "
                + $"{other.Node}, so tasks might not get those copies: see swarmnet volume ls");
        else
            Findings.Add(new($"volume {name}", "each node keeps its own copy"));

        bool Conflicts(VolumeCopyDto copy) => !NewCluster.IsActive(copy) || copy.EngineName != name || MovesTasks(copy);

        // swarmnet pins tasks to a copy's host (Node): the replicas in Slots for a per-node copy, and otherwise all.
        bool MovesTasks(VolumeCopyDto copy) => copy.PerNode
            ? copy.Slots.Count > 0 && !plannedHosts.Contains(copy.Node)
            : swarmNodes.Count != 1 || !plannedHosts.Contains(copy.Node);
    }

    private void CheckService(OldService service)
    {
        var subject = $"service {service.Name}";
        var storages = TaskStorage.Of(service, Swarmnet).DistinctBy(storage => storage.Mount).ToList();
        foreach (var templated in storages.Where(storage => storage.Kind == StorageKind.Renamed))
            Block(subject, $"the mount source {templated.Mount.Source} may get another value in swarmnet, where ids "
                + "differ: use a fixed name, or one with .Service.Name, .Task.Slot or .Node.Hostname");
        if (!storages.Exists(storage => storage.IsOnHost))
            return;
        var runningNodes = Swarm.RunningOf(service).Select(task => task.NodeId!);
        foreach (var swarmNode in _slotNodes[service].Concat(runningNodes).Where(id => id.Length > 0).Distinct())
            if (NodeProblem(service, swarmNode, storages.Exists(storage => storage.IsPerHostname)) is { } problem)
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
    private string? NodeProblem(OldService service, string swarmNode, bool mountsByHostname)
    {
        if (!_state.IsReachable(swarmNode))
            return $"its data is on {Swarm.NodeName(swarmNode)}, which " + (_state.HostOf(swarmNode) is null
                ? "is not a swarmnet node: join that host"
                : "swarmnet cannot reach through Docker: see swarmnet node ls");
        if (Swarm.RunningOf(service).Any(task => task.NodeId == swarmNode && LacksContainer(task)))
            return $"swarmnet's node {_state.HostOf(swarmNode)} does not have its container, so it may be "
                + "another host with the same name, or the task has just ended";
        if (mountsByHostname && _state.HostOf(swarmNode) != Swarm.NodeName(swarmNode))
            return $"a mount uses the host name, and {Swarm.NodeName(swarmNode)} is {_state.HostOf(swarmNode)} "
                + "in swarmnet";
        return null;
    }

    private bool LacksContainer(TaskDto task) => task.Status.State == "running"
        && Swarmnet.Engines.Containers.All(container => container.Id != task.Status.ContainerStatus?.ContainerId);

    private string NodeOf(VolumeUse use) => _slotNodes[use.Service][use.Slot - 1];

    private string NodeNames(IEnumerable<string> swarmNodes) => ImportState.Join(swarmNodes.Select(Swarm.NodeName));

    private void Block(string subject, string text) => Findings.Add(ImportFinding.Blocker(subject, text));

    private sealed record VolumeUse(OldService Service, int Slot);
}
