using Orchestrator.Control.Scheduling.Explaining;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>The nodes that a task requires or prefers for its local data, like a volume's node affinity.</summary>
internal sealed record DataLocation(ImmutableArray<VolumeLocation> Required, ImmutableArray<NodeId> Preferred)
{
    public static DataLocation Anywhere { get; } = new([], []);

    /// <summary>The nodes to try. A node needs all required volumes, so those of the first are enough.</summary>
    public IEnumerable<NodeId> Nodes => Required.IsEmpty ? Preferred : Required[0].Nodes.Select(node => node.Id);

    /// <returns>null if the node has all required volumes</returns>
    public VolumeLocation? MissingOn(NodeId id)
    {
        foreach (var volume in Required)
            if (!volume.IsOn(id) || volume.RejectsAllNodes)
                return volume;
        return null;
    }

    /// <summary>Explains why the task is unschedulable, how to fix that, and which events requeue the task. In the
    /// messages, <c>{volume}</c> becomes a clause such as "volume db is on node a".</summary>
    /// <param name="group">the scheduling state of the task and of the pending tasks identical to it</param>
    public UnschedulableReason ExplainRejection(TaskGroupContext group, CandidateTable table)
    {
        var volume = Required.FirstOrDefault(item => item.RejectsAllNodes) ?? Required[0];
        if (volume.RejectsAllNodes)
            return new($"{volume.Detail}", RequeueEvents.All);
        // Explain the best node: one that has all volumes, if there is any.
        var id = Nodes.OrderBy(node => MissingOn(node) is not null).First();
        if (MissingOn(id) is { } other)
            return new($"{volume}, but {other}: {ColocationAdvice(volume, other, id)}", RequeueEvents.All);
        var candidate = table.Find(id);
        if (candidate is not { Node.IsDown: false } && volume.RejoinedNode(table) is { } rejoined)
            return new($"{volume}, which has rejoined: to use the node's current volume, run swarmnet volume "
                + $"reset --node {rejoined} {volume.CliArguments}", RequeueEvents.All);
        if (candidate is null)
            return new($"{volume}, which was removed from the cluster: {volume.RelocationAdvice}", RequeueEvents.All);
        return FilterReason(volume, group, candidate);
    }

    /// <summary>The node has all volumes, so a scheduler filter must have rejected it.</summary>
    private static UnschedulableReason FilterReason(VolumeLocation volume, TaskGroupContext group, Candidate candidate)
    {
        var filter = NodeFilters.All.FirstFailing(group, candidate)!;
        var detail = filter.Detail(group, candidate);
        var why = candidate.Node switch
        {
            { IsDown: true } => "is down: bring the node back",
            { IsReady: true, Spec.Availability: Availability.Drain } => $"is drained: {detail.Remedy}",
            _ when filter.Name == "constraints" =>
                $"is excluded ({detail.Problem}): change the constraint or the labels",
            _ => $"cannot take the task ({detail.Problem}): {detail.Remedy}",
        };
        var nodeEvents = filter.RequeueOn | RequeueEvents.Volumes | RequeueEvents.NodeLabels;
        var requeueOn = volume.Nodes.Length > 1 ? RequeueEvents.All : nodeEvents;
        var canRelocate = candidate.Node is not { IsOutdated: true, IsDown: false }; // moves and resets are refused
        return new($"{volume}, which {why}{(canRelocate ? $"; or {volume.RelocationAdvice}" : "")}", requeueOn);
    }

    /// <summary>Advice on bringing data from two nodes to one. Data on a lost node cannot be moved.</summary>
    private static string ColocationAdvice(VolumeLocation first, VolumeLocation other, NodeId nodeOfFirst)
    {
        if (first.IsLost)
            return VolumeAdvice.Lost(first.CliArguments);
        if (other.IsLost)
            return VolumeAdvice.Lost(other.CliArguments);
        const string move = "bring them to one node with swarmnet volume move";
        return other.Path is { } path
            ? path.Advice(nodeOfFirst) + (path.IsAvailable ? $"; or {move} {first.CliArguments} {path.Hostname}" : "")
            : $"{move} {other.CliArguments} {first.Nodes.First(item => item.Id == nodeOfFirst).Hostname}";
    }
}

/// <summary>The nodes that have a task's volume or bind mount paths. Errors begin with its string form.</summary>
internal sealed record VolumeLocation(string Name, ImmutableArray<(NodeId Id, string Hostname)> Nodes)
{
    private const int MaxNamed = 5;

    /// <summary>Several nodes have a Docker volume of this name that the cluster has never used, so it is unknown which
    /// of them has the data.</summary>
    public bool IsAmbiguous { get; init; }

    /// <summary>The Docker name of a copy on the only node of <see cref="Nodes"/>, which an earlier cluster has left.
    /// The user must decide whether it has the current data.</summary>
    public string? UnknownCopy { get; init; }

    /// <summary>Describes the backup, restore or move that has locked the volume; null if there is none.</summary>
    public string? LockReason { get; init; }

    /// <summary>None of the volume's nodes responds.</summary>
    public bool IsLost { get; init; }

    /// <summary>Null for a volume.</summary>
    public PathLocation? Path { get; init; }

    public string RelocationAdvice => Path?.Advice() ?? (IsLost && Nodes is [var lost, ..]
        ? VolumeAdvice.NodeLost(lost.Hostname, CliArguments)
        : VolumeAdvice.Movable(CliArguments));

    public bool RejectsAllNodes => IsAmbiguous || UnknownCopy is not null || LockReason is not null;

    public string CliArguments => Path?.CliArguments ?? EngineNames.Arguments(Name);

    public RejectionDetail Detail => new(LockReason ?? ToString(), Remedy);

    private string Remedy => this switch
    {
        { LockReason: not null } => "the task starts afterwards",
        { UnknownCopy: { } copy } => $"an earlier cluster has left the copy {copy}: to use it, run swarmnet volume "
            + $"reset --node {Nodes[0].Hostname} --copy {copy} {CliArguments}; otherwise remove it on that node",
        { IsAmbiguous: true } =>
            $"choose the copy that has the data with swarmnet volume reset --node NODE {CliArguments}",
        _ => $"keep the data by making that node available; or {RelocationAdvice}",
    };

    public static VolumeLocation On(string name, IEnumerable<Node> nodes) =>
        new(name, [.. nodes.Select(node => (node.Id, node.Description.Hostname))]);

    public bool IsOn(NodeId id) => Nodes.Any(node => node.Id == id);

    /// <summary>Finds a host that rejoined under a new node ID: it has the same host name and this volume.</summary>
    public NodeId? RejoinedNode(CandidateTable table) => table.All.Select(candidate => candidate.Node)
        .FirstOrDefault(node => node.IsReady && !IsOn(node.Id) && node.Description.Volumes?.Find(Name) is not null
            && Nodes.Any(old => old.Hostname == node.Description.Hostname))?.Id;

    public override string ToString() => (Path is null ? $"volume {EngineNames.DisplayName(Name)}" : $"path {Name}")
        + $" is on {(Nodes.Length == 1 ? "node" : "nodes")} "
        + ShortList.Of([.. Nodes.Select(node => node.Hostname).Order(StringComparer.Ordinal)], MaxNamed);
}
