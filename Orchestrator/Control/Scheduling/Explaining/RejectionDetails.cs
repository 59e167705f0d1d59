using Orchestrator.Core.Scheduling;

namespace Orchestrator.Control.Scheduling.Explaining;

/// <param name="Problem">the requirement and the node's actual value</param>
/// <param name="Remedy">how to make the node eligible, as a command if possible</param>
public readonly record struct RejectionDetail(string Problem, string Remedy)
{
    public override string ToString() => $"{Problem}: {Remedy}";
}

/// <summary>One method per scheduler filter, called only for nodes that the filter rejects. <c>Files</c> is for secrets
/// and configs, and <c>Slots</c> for the node's task limit. The parameter <c>group</c> is the scheduling state of the
/// identical pending tasks that are being placed.</summary>
public static class RejectionDetails
{
    private const string NodeLabels = "node.labels.";

    internal static RejectionDetail NotReady(Candidate candidate)
    {
        var (node, status) = (candidate.Node, candidate.Node.Status);
        if (status.State != NodeState.Ready)
            return new(
                $"the node {(status.State == NodeState.Down ? "is down" : "has not sent a heartbeat")}"
                    + (status.Message.Length > 0 ? $": {status.Message}" : ""),
                "start the node's daemon, or run swarmnet doctor on the node"
                    + (node.IsDown ? $"; if the host is lost: swarmnet node replace {NameOf(node)}" : ""));
        if (node.Spec.Availability != Availability.Active)
            return new(
                $"the node's availability is {(node.Spec.Availability == Availability.Drain ? "drain" : "pause")}",
                $"swarmnet node update --availability active {NameOf(node)}");
        return new($"the node's runtime cannot start tasks: {node.Description.RuntimeError}",
            "repair the runtime on the node; see swarmnet doctor");
    }

    internal static RejectionDetail Outdated(Candidate candidate) => new(
        $"the node runs swarmnet {candidate.Node.Description.DaemonVersion}, which is outdated and gets no new tasks",
        "install this version of swarmnet on the node, and restart its daemon");

    internal static RejectionDetail DiskFull(Candidate candidate) => new(
        $"the node's disk is full: {candidate.Node.Description.EngineLabels[LabelNames.DiskFull]}",
        $"free disk space on the node, for example with swarmnet image prune --node {NameOf(candidate.Node)}");

    internal static RejectionDetail PushedImages(Candidate candidate) => candidate.Node.Description.RunsContainers
        ? new("the node does not accept pushed images", "run swarmnet doctor on the node")
        : new("the node runs tasks as processes, not from images", "use a node with a Docker engine");

    internal static RejectionDetail Constraints(TaskGroupContext group, Candidate candidate)
    {
        var node = candidate.Node;
        if (group.Request.Constraints.FirstOrDefault(each => each?.Matches(node) != true) is not { } unmet)
            return new("a constraint is not a valid expression", "correct the constraint");
        var actual = unmet.ValueOn(node) is { } value ? $"the node has {value}" : "the node has no value";
        return new($"requires {unmet.Text}, {actual}", RemedyOf(group.Networks.State.AllNamespaces, unmet, node));
    }

    internal static RejectionDetail Files() => new(
        "the service uses secrets or configs, but the node cannot provide them",
        "give the host an in-memory file system (tmpfs) at /run or /dev/shm");

    internal static RejectionDetail Dependencies(TaskGroupContext group, Candidate candidate)
    {
        var missing = group.Dependencies.FirstUnmet(candidate)!;
        var name = missing.Dependency.Service;
        var needs = $"requires the {missing.Dependency.Description} of {name}";
        if (missing.Service is null)
            return new($"{needs}, but no such service exists", "create the service, or specify another one");
        var explain = $"swarmnet explain service {name}{Namespaces.Flag(group.Request.Spec.Namespace)}";
        return missing.On(candidate).Count == 0
            ? new($"{needs}, which has no task on the node", $"run {name} on the node too: {explain}")
            : new($"{needs}, whose tasks on the node are each already shared with {missing.MaxDependents} of this "
                    + $"service's tasks; more tasks of {name} are pending",
                $"see why those tasks are pending: {explain}");
    }

    internal static RejectionDetail Affinities(TaskGroupContext group, Candidate candidate)
    {
        if (group.Affinities.FirstUnmet(candidate) is not { } unmet)
            return new("an affinity is not a valid expression", "correct the affinity");
        var scope = unmet.Topology is { } topology
            ? $"in the node's {topology.Key} ({topology.ValueOf(candidate.Node) ?? "not set"})"
            : "on the node";
        return unmet.IsNegative
            ? new($"requires {unmet.Text}, found a conflict {scope}",
                "move the conflicting task or image, or remove the affinity")
            : new($"requires {unmet.Text}, found no match {scope}",
                "place a matching task or image there, or remove the affinity");
    }

    internal static RejectionDetail Platform(TaskGroupContext group, Candidate candidate)
    {
        var actual = candidate.Node.Description.Platform;
        var required = string.Join(" or ", group.Request.Platforms.Select(each => $"{each.Os}/{each.Architecture}"));
        return new($"requires {required}, the node is {actual.Os}/{actual.Architecture}",
            "use an image for the node's platform, or another node");
    }

    internal static RejectionDetail Plugins(TaskGroupContext group, Candidate candidate)
    {
        var actual = candidate.Node.Description.Plugins;
        var missing = group.Request.Plugins.First(requested => !NeededPlugins.IsInstalled(requested, actual));
        return new($"requires plugin {missing}, which the node lacks", "install the plugin on the node");
    }

    internal static RejectionDetail Ports(TaskGroupContext group, Candidate candidate)
    {
        var stopAdvice = $"stop the conflicting task: swarmnet node ps {NameOf(candidate.Node)}";
        foreach (var port in group.Request.Ports)
            if (group.Networks.IsGatewayPort(port, candidate.Node))
                return new($"requires port {port.Number}/tcp, which the gateway uses on this node",
                    "publish another port, or use a node that is outside the gateway: see swarmnet gateway inspect");
            else if (!candidate.Allocated.IsFree(port) && IsHeldByPredecessor(group, candidate, port))
                return new($"requires port {port.Number}/{ProtocolName.Of(port.Protocol)}, which its predecessor holds",
                    "wait until that task has stopped");
            else if (!candidate.Allocated.IsFree(port))
                return new($"requires port {port.Number}/{ProtocolName.Of(port.Protocol)}, which is in use",
                    $"publish another port, or {stopAdvice}");
        var range = group.Request.PortRanges[0];
        return new(
            $"requires a port in {range.Published}-{range.PublishedEnd}/{ProtocolName.Of(range.Protocol)}, "
                + "all are in use",
            $"publish a larger range, or {stopAdvice}");
    }

    /// <summary>The port is free once the service's own stopping and outdated tasks have ended.</summary>
    private static bool IsHeldByPredecessor(TaskGroupContext group, Candidate candidate, HostPort port)
    {
        var state = group.Networks.State.AllNamespaces;
        var stopsFirst = group.Request.Spec.Update?.Order != UpdateOrder.StartFirst;
        return state.TasksOf(group.Request.Service).Values
            .Where(task => task.NodeId == candidate.Node.Id && task.Status.State.HoldsResources())
            .Where(task => ReservationTable.IsStopping(task) || (stopsFirst && task.Revision != group.Request.Revision))
            .Aggregate(candidate.Allocated, (rest, task) => rest.WithTask(state.SpecOf(task), task, -1)).IsFree(port);
    }

    internal static RejectionDetail Replicas(TaskGroupContext group, Candidate candidate) => new(
        $"the replica limit per node is {group.Request.MaxReplicasPerNode}, the node has {group.TasksOn(candidate)}",
        "raise --replicas-max-per-node, or use another node");

    internal static RejectionDetail Slots(Candidate candidate) => new(
        $"the node's task limit is {candidate.MaxTasks}, the node has {candidate.Allocated.Tasks}",
        $"swarmnet node update --label-add {LabelNames.Slots}={candidate.Allocated.Tasks + 1} "
            + NameOf(candidate.Node));

    /// <summary>The node's name as CLI commands accept it.</summary>
    public static string NameOf(Node node) => node switch
    {
        { Spec.Name: { Length: > 0 } name } => name,
        { Description.Hostname: { Length: > 0 } host } => host,
        _ => node.Id.Value,
    };

    private static string RemedyOf(StateSnapshot state, Constraint constraint, Node node)
    {
        var expression = constraint.Expression;
        var isLabel = expression.Key.StartsWith(NodeLabels, StringComparison.OrdinalIgnoreCase);
        var label = isLabel ? expression.Key[NodeLabels.Length..] : "";
        var present = node.Spec.Labels.Keys.Where(key => key.Equals(label, StringComparison.OrdinalIgnoreCase));
        var others = node.Spec.Labels.RemoveRange(present);
        return expression switch
        {
            { Operator: ExpressionOperator.AnyOf, Values: [{ Text: var value }, ..] }
                when isLabel && ValuePattern.IsLiteral(value) =>
                Update($"--label-add {ShellWords.Quote(label)}={ShellWords.Quote(value)}", others.Add(label, value)),
            { Operator: ExpressionOperator.NoneOf or ExpressionOperator.Absent } when isLabel =>
                Update($"--label-rm {ShellWords.Quote(label)}", others),
            _ when isLabel => $"change the node's label {label}, or change the constraint",
            _ => "change the constraint, or use another node",
        };

        // A fix must not stop the tasks that need the present label.
        string Update(string flag, ImmutableSortedDictionary<string, string> labels)
        {
            var changed = node with { Spec = node.Spec with { Labels = labels } };
            var isNeeded = state.TasksOn(node.Id).Values.Where(task => task.Status.State.HoldsResources())
                .SelectMany(task => ParsedConstraints.Of(state.SpecOf(task)).Hard)
                .Any(other => other?.Matches(node) == true && !other.Matches(changed));
            return isNeeded
                ? $"change the constraint, or use another node: this node's tasks need its label {label} as it is"
                : $"swarmnet node update {flag} {NameOf(node)}";
        }
    }
}
