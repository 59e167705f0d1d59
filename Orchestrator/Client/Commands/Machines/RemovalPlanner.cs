namespace Orchestrator.Client.Commands.Machines;

/// <summary>The steps of <c>machine rm</c> for one host, in the order of <see cref="Describe"/>.</summary>
/// <param name="Node">null if the node has already been removed from the cluster</param>
/// <param name="Leaves">false if the host has already left</param>
/// <param name="DeletesCluster">the host is the only node</param>
internal sealed record RemovalPlan(NodeDto? Node, bool Leaves, bool DeletesCluster)
{
    public IReadOnlyList<string> Warnings { get; init; } = [];

    public bool Drains => Leaves && !DeletesCluster;

    public bool Demotes => !DeletesCluster && (Node?.Spec.Role == "manager" || Node?.ManagerStatus is not null);

    public IEnumerable<string> Describe() => new[]
    {
        Drains ? "drain the node" : null,
        Demotes ? "demote the manager" : null,
        DeletesCluster ? "delete the cluster" : Leaves ? "leave the cluster" : null,
        Node is not null && !DeletesCluster ? $"remove the node {NameSearch.NameOf(Node)}" : null,
        "stop and disable the swarmnet service",
    }.OfType<string>();
}

/// <summary>The decisions of <c>machine rm</c>. Pure.</summary>
internal static class RemovalPlanner
{
    /// <summary>Finds the host's node. If the host has left the cluster, its recorded node must be down.</summary>
    /// <exception cref="CliException">the host's membership is unknown, or is that of another cluster</exception>
    public static NodeDto? NodeOf(
        MachineFacts facts, InfoDto? info, IReadOnlyList<NodeDto> nodes, Func<NodeDto, bool> isRecorded)
    {
        var isStoppedOrLocked = info is null ? facts.Has("membership") : info.Swarm.LocalNodeState == "locked";
        if (isStoppedOrLocked)
            throw Conflict("the host's daemon is stopped or locked", "Start or unlock it first.");
        if (info is { Swarm.LocalNodeState: not "inactive" })
            return nodes.FirstOrDefault(node => node.Id == info.Swarm.NodeId) ?? throw new CliException(
                ExitCode.Conflict, "the host is a node of another cluster and was not changed");
        var node = nodes.FirstOrDefault(node => node.Status.State == "down" && isRecorded(node));
        return node is null && facts.UnitState != "loaded"
            ? throw new CliException(ExitCode.NotFound, "the host is not a node, and has no swarmnet service")
            : node;
    }

    /// <summary>Checks the host's identity, because a recorded address or alias may have been reassigned.</summary>
    /// <param name="found">the result of <see cref="NodeOf"/></param>
    /// <param name="named">the nodes whose names or IDs led to the host</param>
    /// <exception cref="CliException">the host is not the node that the user named</exception>
    public static void RequireNamed(NodeDto? found, IEnumerable<NodeDto> named)
    {
        if (named.FirstOrDefault(node => node.Id != found?.Id) is { } other)
            throw Conflict(
                $"the host is {(found is null ? "not" : $"the node {NameSearch.NameOf(found)} and not")} the node "
                + NameSearch.NameOf(other),
                "Name that node's host as USER@HOST. If it is gone for good: swarmnet node rm --force " + other.Id);
    }

    /// <param name="nodes">the cluster's nodes, without those that this command removes earlier</param>
    /// <param name="volumes">the names of the volumes that have data on the node, not counting stale copies</param>
    /// <exception cref="CliException">the removal would lose the quorum, the cluster or data</exception>
    public static RemovalPlan Plan(
        NodeDto node, bool isMember, IReadOnlyList<NodeDto> nodes, IEnumerable<string> volumes, bool force)
    {
        var name = NameSearch.NameOf(node);
        var plan = new RemovalPlan(node, isMember, DeletesCluster: nodes.Count == 1);
        List<string> warnings = [];
        if (plan.DeletesCluster && !force)
            throw Conflict($"{name} is the only node, so its removal deletes the cluster",
                "Save the state with \"swarmnet backup\" if you need it, and add --force.");
        if (plan.Demotes && CheckQuorumWithout(node, nodes) is { } warning)
            warnings.Add(warning);
        var volumeNames = string.Join(", ", volumes);
        if (volumeNames.Length > 0 && !force)
            throw Conflict($"{name} holds the data of these volumes: {volumeNames}",
                $"Move them first: swarmnet node drain --move-volumes {name}\n"
                + "With --force, the data stays on the host, where the cluster cannot use it.");
        if (volumeNames.Length > 0)
            warnings.Add($"these volumes stay on the host, where the cluster cannot use them: {volumeNames}");
        var hasOtherActiveNode = nodes.Any(other =>
            other.Id != node.Id && other is { Status.State: "ready", Spec.Availability: "active" });
        if (plan.Drains && !force && !hasOtherActiveNode)
            throw Conflict($"no other node can take the tasks of {name}", "Activate another node, or add --force.");
        return plan with { Warnings = warnings };
    }

    /// <returns>a warning if the remaining managers are only just a quorum; otherwise null</returns>
    private static string? CheckQuorumWithout(NodeDto node, IReadOnlyList<NodeDto> nodes)
    {
        var name = NameSearch.NameOf(node);
        var managers = nodes.Where(other => other.Id != node.Id && other.Spec.Role == "manager").ToList();
        var reachable = managers.Count(other => other.ManagerStatus?.Reachability == "reachable");
        var quorum = (managers.Count / 2) + 1;
        if (managers.Count == 0)
            throw Conflict($"{name} is the last manager", "Promote another node, or remove the workers first.");
        if (reachable < quorum)
            throw Conflict($"without {name}, only {reachable} of {managers.Count} managers are reachable: no quorum",
                "Bring the unreachable managers back, or remove them first: swarmnet node rm --force NODE");
        return reachable == quorum ? "afterwards, the failure of one more manager loses the quorum" : null;
    }

    private static CliException Conflict(string message, string fix) => new(ExitCode.Conflict, message, null, fix);
}
