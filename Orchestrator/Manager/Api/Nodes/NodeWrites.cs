using Orchestrator.Control.Gateway;
using Orchestrator.Control.Nodes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Scheduling;
using Orchestrator.Manager.Api.Upgrades;
using Orchestrator.Manager.Clustering;

namespace Orchestrator.Manager.Api.Nodes;

internal static class NodeWrites
{
    /// <summary>A fence takes 15 s plus the stop grace period.</summary>
    private static readonly TimeSpan MaxFenceWait = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan DemotionWait = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan DemotionPoll = TimeSpan.FromMilliseconds(50);

    /// <summary>A role change sets the desired role. Raft membership follows, one member at a time.</summary>
    /// <param name="force">a manager is demoted even if that costs the quorum or the gateway's last node</param>
    public static Task UpdateAsync(
        ManagerContext manager, NodeVersion target, NodeSpec spec, bool force, CancellationToken ct)
    {
        var before = Lookups.Node(manager.Store.Current, target.Name).Spec;
        if (spec.Name != before.Name)
            TextChecks.NoControls("Name", spec.Name);
        TextChecks.Labels("Labels", spec.Labels, before.Labels);
        TextChecks.RequireEffective(IneffectiveLabels.OfNode(spec.Labels, before.Labels));
        if (Draining.ProblemOf(spec) is { } problem)
            throw ApiException.Bad(problem);
        UsagePlacement.Check(spec, before);
        return manager.CommitAsync(state =>
        {
            var node = Lookups.Node(state, target.Name);
            if (node.Meta.Version != target.Version)
                throw ApiException.OutOfSequence();
            var next = node with
            {
                Spec = Draining.AfterUpdate(node.Spec, spec), Meta = node.Meta.Touched(manager.Time.GetUtcNow()),
            };
            if (Draining.MoveRequestOf(next) is { } request && request != Draining.MoveRequestOf(node))
                OutdatedNodeGuard.Require([node], "a drain that moves volumes");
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

    /// <param name="force">removes a worker even if it is up; removes a manager only if it is down, but then even
    /// at the cost of the quorum</param>
    public static async Task RemoveAsync(ManagerContext manager, string name, bool force, CancellationToken ct)
    {
        await AwaitDemotionAsync(manager, name, force, ct);
        await manager.CommitAsync(state =>
        {
            var node = Lookups.Node(state, name);
            var removal = NodeDeletion.Changes(state, node, manager.Time.GetUtcNow());
            var group = manager.Group.Status;
            if (group.MemberOf(node.Id) is not null)
            {
                RequireRemovable(node, group, force);
                return ManagerLoss.Preconditions(state, group, node, force).Concat(removal);
            }
            if (!force && NodeDeletion.Problem(state, node) is { } problem)
                throw ApiException.Bad(problem);
            return removal;
        }, ct);
    }

    /// <summary>Waits for the fence of the node's exclusive tasks, because the host may only be cut off.</summary>
    public static async Task RemoveDeadAsync(ManagerContext manager, NodeId id, CancellationToken ct)
    {
        await manager.WaitUntilAsync(state => !DeadNode.AwaitsFence(state, id), MaxFenceWait, ct);
        await manager.CommitAsync(state =>
        {
            if (state.Node(id) is not { } node)
                return [];
            DeadNode.RequireDown(node);
            if (NodeDeletion.Problem(state, node, isHostOff: true) is { } problem)
                throw ApiException.Conflict(problem);
            var removal = NodeDeletion.Changes(state, node, manager.Time.GetUtcNow());
            var group = manager.Group.Status;
            return group.MemberOf(id) is null
                ? removal
                : ManagerLoss.Preconditions(state, group, node, force: false).Concat(removal);
        }, ct);
    }

    /// <summary>A script removes a manager right after its demotion, which the Raft membership has yet to follow.
    /// </summary>
    private static async Task AwaitDemotionAsync(ManagerContext manager, string name, bool force, CancellationToken ct)
    {
        var node = Lookups.Node(manager.Store.Current, name);
        if (node.Spec.Role != NodeRole.Worker || (force && node.IsDown))
            return;
        var start = manager.Time.GetTimestamp();
        while (manager.Group.Status.MemberOf(node.Id) is not null && manager.Time.GetElapsedTime(start) < DemotionWait)
            await Task.Delay(DemotionPoll, manager.Time, ct);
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
}

/// <summary>The node to change, as the caller last saw it.</summary>
/// <param name="Name">an id, name or id prefix</param>
internal readonly record struct NodeVersion(string Name, ulong Version);
