using Orchestrator.Control.Nodes;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;

namespace Orchestrator.Manager.Api.DryRuns;

/// <summary>The tasks that must leave a node after its change, and whether another node can run them. Pure.</summary>
internal static class DisplacedTasks
{
    public static IEnumerable<StackChangeDto> Of(
        StateSnapshot before, StateSnapshot after, NodeId id, DateTimeOffset now)
    {
        var node = after.Node(id);
        var losesAll = node is null or { Spec.Availability: Availability.Drain };
        return before.TasksOn(id).Values
            .Where(task => task.Desired <= TaskState.Complete && !task.Status.State.IsTerminal()
                && before.Service(task.ServiceId) is not null
                && (losesAll || TasksToEvict.UnmetConstraint(after, task) is not null))
            .Select(task => new StackChangeDto
            {
                Kind = "task", Name = Namespaces.Qualify(before.SpecOf(task).Namespace, before.NameOf(task)),
                Action = StackChangeDto.Remove, Summary = OutcomeOf(before, after, task, now),
            })
            .OrderBy(change => change.Name, StringComparer.Ordinal);
    }

    private static string OutcomeOf(StateSnapshot state, StateSnapshot after, ServiceTask task, DateTimeOffset now)
    {
        if (task.PinnedNode is not null)
            return "would stop, because it belongs to this node";
        var spec = UpToDate.PlacementOf(state, task);
        if (!state.Nodes.Values.Any(node =>
            node.Id != task.NodeId && node.IsSchedulable && NodeEligibility.RejectionOf(node, spec) is null))
            return "cannot move, because no other available node meets its constraints";
        if (DrainMoves.WouldMove(after, task, now, out var obstacle))
            return obstacle is null ? "would move to another node, with its data" : $"cannot move its data: {obstacle}";
        return VolumeFailover.IsPinnedByData(state, task)
            ? "cannot move, because its data is on this node"
            : "would move to another node";
    }
}
