using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Manager.Problems;

/// <summary>Services whose replicas are all on one node. Pure.</summary>
internal static class PlacementProblems
{
    public static IEnumerable<Problem> Of(StateSnapshot state, DateTimeOffset now) =>
        state.Services.Values.Select(service => Of(state, service, now)).OfType<Problem>();

    /// <summary>Reported only if a rebalance would move a task.</summary>
    private static Problem? Of(StateSnapshot state, Service service, DateTimeOffset now)
    {
        if (state.Nodes.Count < 2 || service.Spec.Mode.Kind != ModeKind.Replicated || state.ReplicasOf(service) < 2)
            return null;
        var active = state.TasksOf(service.Id).Values.Where(task => task.Desired <= TaskState.Complete);
        if (active.Select(task => task.NodeId).Distinct().Take(2).ToList() is not [{ } only])
            return null;
        // The suggested "rebalance SERVICE" would move tasks away from their local data, so skip such services.
        var hasLocalData = active.SelectMany(task => SharedTasks.AllDependentsOf(task, state).Append(task))
            .Any(task => LocalData.Has(state, task));
        if (hasLocalData || MoveObstacle.Of(state, service, withLocalData: true) is not null)
            return null;
        if (Rebalancer.Plan(state, new([service], int.MaxValue, WithLocalData: true), now).Moves.IsEmpty)
            return null;
        var (node, arguments) = (state.Node(only)?.Description.Hostname, ServiceProblems.ArgumentsOf(service));
        return Problem.Of(ProblemKind.Placement, service, new(Severity.Warn, ServiceProblems.Check,
            $"all replicas of service {ServiceProblems.NameOf(service)} run on node {node}",
            "the service is unavailable if that node fails", $"run swarmnet rebalance {arguments}"));
    }
}
