using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Manager.Problems;

/// <summary>Services whose replicas are all on one node. Pure.</summary>
internal static class PlacementProblems
{
    public static IEnumerable<Problem> Of(StateSnapshot state, DateTimeOffset now)
    {
        foreach (var service in state.Services.Values)
            if (OnlyNodeOf(state, service) is { } only && Of(state, service, only, now) is { } problem)
                yield return problem;
    }

    /// <returns>null unless the service has several replicas, and all of them are on one of several nodes</returns>
    private static NodeId? OnlyNodeOf(StateSnapshot state, Service service)
    {
        if (state.Nodes.Count < 2 || service.Spec.Mode.Kind != ModeKind.Replicated || state.ReplicasOf(service) < 2)
            return null;
        NodeId? only = null;
        foreach (var task in state.ActiveTasksOf(service.Id))
        {
            only ??= task.NodeId;
            if (task.NodeId is null || task.NodeId != only)
                return null;
        }
        return only;
    }

    /// <summary>Reported only if a rebalance would move a task.</summary>
    private static Problem? Of(StateSnapshot state, Service service, NodeId only, DateTimeOffset now)
    {
        var active = state.ActiveTasksOf(service.Id);
        // The suggested "rebalance SERVICE" would move tasks away from their local data, so skip such services.
        var hasLocalData = active.SelectMany(task => SharedTasks.AllDependentsOf(task, state).Append(task))
            .Any(task => LocalData.Has(state, task));
        if (hasLocalData || RebalanceBlocker.Of(state, service, withLocalData: true) is not null)
            return null;
        if (Rebalancer.Plan(state, new([service], int.MaxValue, WithLocalData: true), now).Moves.IsEmpty)
            return null;
        var (node, arguments) = (state.Node(only)?.Description.Hostname, ServiceProblems.ArgumentsOf(service));
        return Problem.Of(ProblemKind.Placement, service, new(Severity.Warn, ServiceProblems.Check,
            $"all replicas of service {ServiceProblems.NameOf(service)} run on node {node}",
            "the service is unavailable if that node fails", $"run swarmnet rebalance {arguments}"));
    }
}
