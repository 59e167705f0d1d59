namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>Ties a local volume to the node that has its data, like a PersistentVolume's node affinity.</summary>
/// <param name="NodeId">the id of the swarmnet node</param>
internal sealed record VolumeBinding(string Name, string NodeId, string Host);

/// <summary>A replica (slot) that mounts a volume.</summary>
/// <param name="SlotNodes">the service's <see cref="Planning.SlotNodes"/>, which all its volumes share</param>
internal sealed record VolumeUse(OldService Service, int Slot, string[] SlotNodes)
{
    /// <summary>The id of the Swarm node with the replica's data; empty if unknown.</summary>
    public string SwarmNode { get => SlotNodes[Slot - 1]; set => SlotNodes[Slot - 1] = value; }
}

/// <summary>Chooses the copies of one local volume that an import from Docker Swarm (<c>Old</c>) to swarmnet
/// (<c>New</c>) uses. A copy is the Docker volume of that name on one node.</summary>
/// <remarks>A "Swarm node" is a node id in Docker Swarm. A "host" is a host name in swarmnet.</remarks>
internal sealed class VolumePlanner(ImportState state, string name, List<ImportFinding> findings)
{
    private string Subject => $"volume {name}";

    private IEnumerable<string> HostsWithCopy => state.New.HostsWith(name);

    /// <summary>Binds the volume to a node if only one copy is used. Otherwise each node keeps its own copy.</summary>
    public VolumeBinding? Plan(List<VolumeUse> uses)
    {
        var replicas = uses.FindAll(use => !use.Service.IsGlobal);
        var chosen = ChooseNodes(replicas);
        foreach (var swarmNode in chosen.Where(state.IsReachable))
            if (!HostsWithCopy.Contains(state.HostOf(swarmNode)))
                Block($"it does not exist on node {state.Old.NodeName(swarmNode)}");
        var binding = chosen is [var only] ? Bind(only, replicas) : null;
        var usesSeveralCopies = chosen.Count > 1;
        if (usesSeveralCopies && replicas.Exists(use => (use.Service.Replicas ?? 1) <= 1))
            Block($"{ImportState.Join(replicas.Select(use => use.Service.Name))} use different copies, on "
                + $"{NodeNames(chosen)}, but swarmnet keeps one copy of such a volume: give each copy its own name");
        if (usesSeveralCopies || uses.Exists(use => use.Service.IsGlobal))
            CheckPerNodeCopies(chosen);
        WarnOfOtherWriters();
        return binding;
    }

    /// <summary>Chooses the Swarm nodes whose copies are used. <c>--volume</c> takes precedence over the nodes of the
    /// tasks. Without either, all nodes are searched for the volume.</summary>
    private List<string> ChooseNodes(List<VolumeUse> replicas)
    {
        var swarmNodes = replicas.Select(use => use.SwarmNode).Where(id => id.Length > 0).Distinct().ToList();
        if (state.VolumeChoices.TryGetValue(name, out var choice))
            return ApplyUserChoice(choice, swarmNodes);
        if (swarmNodes.Count == 0 && replicas.Count > 0)
            return FindCopies();
        if (swarmNodes is [var usedNode] && replicas.Find(use => use.SwarmNode.Length == 0) is { } withoutTask)
            CheckReplicaWithoutTask(withoutTask, usedNode);
        return swarmNodes;
    }

    private List<string> ApplyUserChoice(string choice, List<string> swarmNodes)
    {
        var chosen = state.Old.Nodes.Where(node => NameSearch.NameOf(node) == choice || node.Id == choice)
            .MinBy(node => node.Status.State == "down"); // a host that rejoined is also listed under its old, down node
        if (chosen is not null && swarmNodes.TrueForAll(id => id == chosen.Id))
            return [chosen.Id];
        Block(chosen is null
            ? $"--volume names {choice}, which is not a node of the old swarm"
            : $"--volume names {choice}, but Swarm uses the copy on {NodeNames(swarmNodes)}");
        return swarmNodes;
    }

    /// <summary>Locates a volume that no task uses now. Ended tasks do not show which copy is valid.</summary>
    private List<string> FindCopies()
    {
        var copies = HostsWithCopy.Select(state.OldNode).OfType<NodeDto>().Select(node => node.Id).ToList();
        var unreachable = state.Old.Nodes.Select(node => node.Id).Where(id => !state.IsReachable(id)).ToList();
        if (copies.Count > 1 || unreachable.Count > 0)
        {
            Block("no task uses it now, and "
                + (copies.Count > 1 ? $"it exists on {NodeNames(copies)}" : $"it may exist on {NodeNames(unreachable)}")
                + $": choose the copy with --volume {name}=NODE");
            return [];
        }
        if (copies.Count == 0)
            findings.Note(Subject, "it does not exist yet, so its first task creates it");
        return copies;
    }

    private void CheckReplicaWithoutTask(VolumeUse replica, string usedNode)
    {
        if (OtherHosts(usedNode) is [_, ..] hosts)
            Block($"{replica.Service.Name}.{replica.Slot} has no running task, and its data may be the copy on "
                + $"{ImportState.Join(hosts)}: start it first, or let it share the copy in use with --volume "
                + $"{name}={state.Old.NodeName(usedNode)}");
    }

    /// <summary>Also assigns the node to the replicas that had none, so that their other volumes follow.</summary>
    private VolumeBinding? Bind(string swarmNode, List<VolumeUse> replicas)
    {
        foreach (var replica in replicas)
            if (replica.SwarmNode.Length == 0)
                replica.SwarmNode = swarmNode;
            else if (replica.SwarmNode != swarmNode)
                Block($"it is on {state.Old.NodeName(swarmNode)}, but other data of {replica.Service.Name} is on "
                    + state.Old.NodeName(replica.SwarmNode));
        if (state.NewNode(swarmNode) is not { Description.Hostname: { } host } target)
            return null; // DataPlanner reports the missing node
        CheckUnusedInSwarmnet(target);
        if (OtherHosts(swarmNode) is [_, ..] hosts)
            findings.Note(Subject, $"the data on {host} is used, and the other copies, on "
                + $"{ImportState.Join(hosts)}, are left alone");
        return new VolumeBinding(name, target.Id, host);
    }

    /// <summary>Only services that were already imported may use the volume, and only on the target node.</summary>
    /// <remarks><c>UsedBy</c> holds task names of the form <c>SERVICE.SLOT</c>.</remarks>
    private void CheckUnusedInSwarmnet(NodeDto target)
    {
        var imported = state.Old.Services.Where(old => old.HasLeftSwarm).Select(old => old.Name).ToHashSet();
        foreach (var copy in state.New.VolumeRecordsOf(name))
            if (copy.Operation is { } operation)
                Block($"it is {operation}");
            else if (copy.UsedBy.Any(task => copy.NodeId != target.Id || !imported.Contains(task.Split('.')[0])))
                Block($"swarmnet already uses it on {copy.Node}, for {string.Join(", ", copy.UsedBy)}");
    }

    /// <summary>Lets each node keep its own copy, unless swarmnet already has a conflicting record of one.</summary>
    private void CheckPerNodeCopies(List<string> swarmNodes)
    {
        var plannedHosts = swarmNodes.Select(state.HostOf).ToList();
        if (state.New.VolumeRecordsOf(name).FirstOrDefault(copy => Conflicts(copy, plannedHosts)) is { } other)
            Block("each node has its own copy, but swarmnet has another record of it on "
                + $"{other.Node}, so tasks might not get those copies: see swarmnet volume ls");
        else
            findings.Note(Subject, "each node keeps its own copy");
    }

    private bool Conflicts(VolumeCopyDto copy, List<string?> plannedHosts)
    {
        if (!NewCluster.IsActive(copy) || copy.EngineName != name)
            return true;
        // swarmnet pins tasks to the copy's host: the replicas in Slots for a per-node copy, and otherwise all tasks.
        var isElsewhere = !plannedHosts.Contains(copy.Node);
        return copy.PerNode ? isElsewhere && copy.Slots.Count > 0 : isElsewhere || plannedHosts.Count > 1;
    }

    /// <summary>Warns of standalone and job containers. <see cref="UnitLinks"/> covers other Swarm services.</summary>
    private void WarnOfOtherWriters()
    {
        var writers = state.New.Engines.Containers.Where(container => !container.IsSwarmnet
            && !state.Old.Services.Any(service => service.Id == container.ServiceId && !state.Old.IsJob(service))
            && container.Volumes.Any(mount => mount.Source == name && !mount.ReadOnly));
        foreach (var writer in writers)
            findings.Warn(ImportRisks.SharedData, Subject,
                $"container {writer.Name} on {writer.Host} also writes to it, and is not stopped");
    }

    private string[] OtherHosts(string swarmNode) => [.. HostsWithCopy.Where(host => host != state.HostOf(swarmNode))];

    private string NodeNames(List<string> swarmNodes) => ImportState.Join(swarmNodes.Select(state.Old.NodeName));

    private void Block(string text) => findings.Block(Subject, text);
}
