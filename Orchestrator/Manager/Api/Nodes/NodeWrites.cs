using Orchestrator.Control.Gateway;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Pods;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Scheduling;
using Orchestrator.Manager.Clustering;

namespace Orchestrator.Manager.Api.Nodes;

internal static class NodeWrites
{
    /// <summary>A role change sets the desired role. Raft membership follows, one member at a time.</summary>
    /// <param name="force">a manager is demoted even if that costs the quorum or the gateway's last node</param>
    public static Task UpdateAsync(
        ManagerContext manager, NodeVersion target, NodeSpec spec, bool force, CancellationToken ct)
    {
        var before = Lookups.Node(manager.Store.Current, target.Name).Spec;
        if (spec.Name != before.Name)
            TextChecks.NoControls("Name", spec.Name);
        TextChecks.Labels("Labels", spec.Labels, before.Labels);
        if (Draining.ProblemOf(spec) is { } problem)
            throw ApiException.Bad(problem);
        UsagePlacement.Check(manager, spec, before);
        if (spec.Labels.ContainsKey(LabelNames.MoveVolumes) && !before.Labels.ContainsKey(LabelNames.MoveVolumes))
            ClusterFormat.Require(manager, Formats.Pods, "volume moves");
        return manager.CommitAsync(state =>
        {
            var node = Lookups.Node(state, target.Name);
            if (node.Meta.Version != target.Version)
                throw ApiException.OutOfSequence();
            var next = node with
            {
                Spec = Draining.AfterUpdate(node.Spec, spec), Meta = node.Meta.Touched(manager.Time.GetUtcNow()),
            };
            if (node.Spec.Role != spec.Role)
                manager.Require(new Permission(Verb.Update, "node-role"), "a manager holds all secrets and the quorum");
            var isPromoted = node.Spec.Role != NodeRole.Manager && spec.Role == NodeRole.Manager;
            if (isPromoted && ManagerCount.Problem(state.Nodes.Values) is { } tooMany)
                throw ApiException.Bad(tooMany);
            if (!force && GatewayNodes.ChangeProblem(state, node, next) is { } rejection)
                throw ApiException.Bad(rejection);
            var isDemoted = node.Spec.Role == NodeRole.Manager && spec.Role == NodeRole.Worker;
            return isDemoted
                ? ManagerLoss.Preconditions(state, manager.Group.Status, node, force).Prepend(Change.Update(next))
                : [Change.Update(next)];
        }, ct);
    }

    /// <summary>Also marks the node's unfinished tasks as orphaned, since their status will never arrive.</summary>
    /// <param name="force">removes a worker even if it is up; removes a manager only if it is down, but then even
    /// at the cost of the quorum</param>
    public static Task RemoveAsync(ManagerContext manager, string name, bool force, CancellationToken ct) =>
        manager.CommitAsync(state =>
        {
            var node = Lookups.Node(state, name);
            var removal = RemovalChanges(state, node, manager.Time.GetUtcNow());
            var group = manager.Group.Status;
            if (group.MemberOf(node.Id) is not null)
            {
                RequireRemovable(node, group, force);
                return ManagerLoss.Preconditions(state, group, node, force).Concat(removal);
            }
            if (!force)
                RequireStopped(state, node);
            return removal;
        }, ct);

    /// <summary>The caller confirms that the host is off, so even tasks that must not run twice are replaced.</summary>
    public static Task RemoveDeadAsync(ManagerContext manager, NodeId id, CancellationToken ct) =>
        manager.CommitAsync(state =>
        {
            if (state.Node(id) is not { } node)
                return [];
            DeadNode.RequireDown(node);
            var (group, removal) = (manager.Group.Status, RemovalChanges(state, node, manager.Time.GetUtcNow()));
            return group.MemberOf(id) is null
                ? removal
                : ManagerLoss.Preconditions(state, group, node, force: false).Concat(removal);
        }, ct);

    /// <summary>Removal replaces tasks at once, so exclusive ones (never to run twice) must have stopped.</summary>
    private static void RequireStopped(StateSnapshot state, Node node)
    {
        if (node.IsReady)
            throw ApiException.Bad($"node {node.Id} is not down and can't be removed");
        var running = state.TasksOn(node.Id).Values.Where(task => task.Status.State.HoldsResources()).ToArray();
        if (node.Status.State == NodeState.Unknown && running.Length > 0)
            throw ApiException.Bad($"node {node.Id} is not down and can't be removed: its state is still unknown. "
                + "Wait until it is down, or use --force if you are sure that the host is powered off");
        if (running.FirstOrDefault(task => PodIdentity.AwaitsNode(state, task)) is { } pod)
            throw ApiException.Bad($"node {node.Id} may still be running {state.NameOf(pod)}, a pod of a StatefulSet. "
                + "Bring the node back, or use --force if you are sure that the host is powered off");
        if (running.FirstOrDefault(task => NodeEviction.MayStillRun(state, task)) is { } exclusive)
            throw ApiException.Bad(
                $"node {node.Id} may still be running {state.NameOf(exclusive)}, which is exclusive. "
                + (node.Status.HasNoDaemon ? "Start its daemon" : "Wait until the node has stopped the task")
                + ", or use --force if you are sure that the host is powered off");
    }

    private static void RequireRemovable(Node node, GroupStatus group, bool force)
    {
        if (!node.IsDown || !force)
            throw ApiException.Bad($"node {node.Id} is a cluster manager and is a member of the raft cluster. "
                + RemainingVoters.Of(group, member => member.Node != node.Id).Text
                + "It must be demoted to worker before removal"
                + (node.IsDown
                    ? ", or removed with --force, since it is down. To also restore its volumes: swarmnet node replace "
                        + node.Description.Hostname
                    : ""));
    }

    private static IEnumerable<Change> RemovalChanges(StateSnapshot state, Node node, DateTimeOffset now) => state
        .TasksOn(node.Id).Values
        .Where(task => !task.Status.State.IsTerminal())
        .Select(task => Change.Update(task with
        {
            Meta = task.Meta.Touched(now),
            Status = task.Status with
            {
                State = TaskState.Orphaned, Timestamp = now, Message = "the node was removed from the cluster",
            },
        }))
        .Append(Change.Delete(node));
}

/// <summary>The node to change, as the caller last saw it.</summary>
/// <param name="Name">an id, name or id prefix</param>
internal readonly record struct NodeVersion(string Name, ulong Version);
