using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;

namespace Orchestrator.Control.Nodes;

/// <summary>From the shortest outage to the longest.</summary>
public enum OutageCause
{
    None,
    StopsFirst,
    MovesData,
    LocalData,
    NoOtherNode,
}

public sealed record DrainOutage(Service Service, OutageCause Cause);

/// <summary>Predicts the services that a drain leaves without a running task. It does not check whether the other nodes
/// have enough free resources. Pure.</summary>
public static class DrainOutages
{
    /// <param name="context">has the state of all namespaces</param>
    /// <param name="node">has just been drained, so that its tasks still run</param>
    public static IEnumerable<DrainOutage> Of(ReconcileContext context, Node node) =>
        from id in context.State.TasksOn(node.Id).Values.Select(task => task.ServiceId).Distinct()
        let service = context.State.Service(id)
        where service is { Spec.Mode.IsJob: false }
        let cause = CauseOf(context, node, service)
        where cause != OutageCause.None
        select new DrainOutage(service, cause);

    private static OutageCause CauseOf(ReconcileContext context, Node node, Service service)
    {
        var state = context.State;
        var running = state.TasksOf(service.Id).Values.Where(task => task.IsDesiredToRun()
            && task.Status.State == TaskState.Running && !NodeEviction.IsNodeLost(state, task)).ToList();
        if (running.Count == 0 || running.Exists(task => task.NodeId != node.Id))
            return OutageCause.None;
        // One replica that moves keeps the service available. A sidecar follows its owners.
        var cause = running.Min(
            task => DisruptionCheck.WithDependencies(state, task).Max(member => CauseOf(context, node, member)));
        return cause == OutageCause.None && running is [var only]
            && new UpdateProgress(new TaskPlan(context, service.Id), service).Order.StopsFirst(only)
                ? OutageCause.StopsFirst
                : cause;
    }

    private static OutageCause CauseOf(ReconcileContext context, Node node, ServiceTask task)
    {
        var (state, spec) = (context.State, UpToDate.PlacementOf(context.State, task));
        if (task.PinnedNode is not null || !state.Nodes.Values.Any(
            other => other.IsSchedulable && NodeEligibility.RejectionOf(other, spec) is null))
            return OutageCause.NoOtherNode;
        // After a failed move, a task keeps running only if the move was requested.
        if (DrainMoves.WouldMove(state, task, context.Now, out var obstacle) && obstacle is not null)
            return Draining.MoveRequestOf(node) is null ? OutageCause.LocalData : OutageCause.None;
        if (VolumeDrains.KeepsTask(state, node, task))
            return OutageCause.MovesData;
        return VolumeFailover.IsPinnedByData(state, task) ? OutageCause.LocalData : OutageCause.None;
    }
}
