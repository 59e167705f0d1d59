using Orchestrator.Core.Names;
using Orchestrator.Manager.Clustering;

namespace Orchestrator.Manager.Problems;

internal static class NodeProblems
{
    private const int MaxPorts = 10;

    public static IEnumerable<Problem> Of(StateSnapshot state, GroupStatus group)
    {
        if (group.LacksQuorum)
            yield return OfQuorum(state, group);
        var usesNetworks = UsesNetworks(state);
        foreach (var node in state.Nodes.Values)
        {
            if (node.CloneAddress.Length > 0)
                yield return CloneProblem(node);
            foreach (var problem in node.IsReady ? ReadyNodeProblems(node, group) : UnreadyNodeProblems(node, group))
                yield return problem;
            if (usesNetworks && node is { IsReady: true, Description.Networking: { } networking })
                foreach (var problem in NetworkProblems(node, networking))
                    yield return problem;
        }
    }

    /// <summary>The view of this manager, which may itself be the partitioned one.</summary>
    public static Problem OfQuorum(StateSnapshot state, GroupStatus group)
    {
        var missing = group.Members.Where(member => member is { IsVoter: true, IsReachable: false })
            .Select(member => state.Node(member.Node)?.Description.Hostname ?? member.Address).ToArray();
        return new(ProblemKind.Quorum, "cluster", new(Severity.Error, "quorum",
            $"a manager has no quorum: it reaches {group.ReachableVoters} of {group.Voters} managers"
            + (group.Leader is null ? ", and no leader" : " that store changes")
            + (missing.Length > 0 ? $" (unreachable: {string.Join(", ", missing)})" : ""),
            "the others are down, or this manager is cut off from them; without a quorum nothing can be changed, and "
            + "failed tasks are not replaced",
            "start the other managers, and run swarmnet doctor on each; only if they are lost for good, run swarmnet "
            + "init --force-new-cluster on this one"));
    }

    private static Problem CloneProblem(Node node) => Problem.Of(ProblemKind.Clone, node, new(Severity.Warn, "nodes",
        $"the host at {node.CloneAddress} is a clone of node {node.Description.Hostname}",
        "it connects with the same identity, and is refused",
        $"on the host at {node.CloneAddress}, run swarmnet leave --force"
        + (node.IsReady ? "" : "; to let it replace the original instead, stop its daemon for one minute")))
        with { MayBeTransient = false };

    /// <summary>A worker that has left, or was drained for maintenance, is not reported.</summary>
    private static IEnumerable<Problem> UnreadyNodeProblems(Node node, GroupStatus group)
    {
        var isManager = group.MemberOf(node.Id) is not null;
        if (!isManager && (node.Status.HasLeft || node.Spec.Availability == Availability.Drain))
            yield break;
        var name = node.Description.Hostname;
        var quorumRisk = isManager && group.FaultTolerance == 0 ? "; the quorum is lost if another manager fails" : "";
        var finding = new Finding(Severity.Warn, "nodes", $"node {name} is {(node.IsDown ? "down" : "not connected")}",
            (node.Status.Message.Length > 0 ? node.Status.Message : "it has no session with the leader") + quorumRisk,
            "start the host, run systemctl start swarmnet and swarmnet doctor on it; if it is lost for good, run "
            + $"swarmnet node replace {name}");
        yield return Problem.Of(ProblemKind.Node, node, finding) with { IsCritical = true };
        if (DiskProblem(node) is { } disk) // the last report holds until the next, and may be why the daemon stopped
            yield return disk;
    }

    private static IEnumerable<Problem> ReadyNodeProblems(Node node, GroupStatus group)
    {
        var name = node.Description.Hostname;
        var member = group.MemberOf(node.Id);
        var canVote = member is { IsVoter: true, IsReachable: true };
        if (node.Spec.Role == NodeRole.Manager && group.FaultTolerance >= 0 && !canVote)
            yield return Problem.Of(ProblemKind.Manager, node, new(Severity.Warn, "managers",
                $"manager {name} cannot vote",
                member is { IsReachable: false } ? $"it is unavailable: {member.Problem}" : "it lacks the Raft log",
                $"run swarmnet doctor on it; to do without it, run swarmnet node demote {name}"));
        if (node.Description.RuntimeError is { Length: > 0 } error)
            yield return Problem.Of(ProblemKind.Engine, node, new(Severity.Warn, "engine",
                $"node {name} cannot run tasks", error, "on that host, run systemctl restart docker"))
                with { IsCritical = true };
        if (DiskProblem(node) is { } disk)
            yield return disk;
        if (MemoryDiagnosis.Of($"node {name}", MemoryPressure.Of(node)) is { } pressure)
            yield return Problem.Of(ProblemKind.Memory, node, pressure);
    }

    private static Problem? DiskProblem(Node node)
    {
        var (name, labels) = ($"node {node.Description.Hostname}", node.Description.EngineLabels);
        if (DiskDiagnosis.Full(name, labels.GetValueOrDefault(LabelNames.DiskFull)) is { } full)
            return Problem.Of(ProblemKind.Disk, node, full) with { MayBeTransient = false };
        if (labels.TryGetValue(LabelNames.DiskPressure, out var shortage))
            return Problem.Of(ProblemKind.Disk, node, DiskDiagnosis.AlmostFull(name, shortage));
        return labels.TryGetValue(LabelNames.VolumeDiskPressure, out shortage)
            ? Problem.Of(ProblemKind.Disk, node, DiskDiagnosis.OfVolume(name, shortage))
            : null;
    }

    private static IEnumerable<Problem> NetworkProblems(Node node, NodeNetworking networking)
    {
        var name = node.Description.Hostname;
        if (networking.Error.Length > 0)
            yield return Problem.Of(ProblemKind.Network, node, new(Severity.Error, "networks",
                $"networking is unavailable on node {name}: {networking.Error}",
                "the node gets no tasks that use a network, and its published ports reach no tasks",
                "fix the reported problem on the node"));
        if (networking.ProxyError.Length > 0)
            yield return Problem.Of(ProblemKind.Proxy, node, new(Severity.Error, "networks",
                $"the proxy on node {name} has a problem: {networking.ProxyError}",
                "requests for domains may fail on that node, and calls from its tasks may bypass the mesh",
                "fix the reported problem on the node; journalctl -u swarmnet has the details"));
        if (!networking.PortConflicts.IsEmpty)
            yield return Problem.Of(ProblemKind.Ports, node, new(Severity.Warn, "ports",
                $"published ports that are not forwarded to tasks on node {name}: "
                + string.Join(", ", networking.PortConflicts.Take(MaxPorts)),
                "connections to these ports on that node reach another program, or fail",
                "stop the program that uses the port on that node, or publish another port"));
    }

    public static bool UsesNetworks(StateSnapshot state) => state.Networks.Values.Any(network => !network.Spec.Ingress)
        || state.Services.Values.Any(service => !service.IngressPorts.IsEmpty) || RouteIndex.HasRoutes(state);
}
