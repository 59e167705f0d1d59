using Orchestrator.Allocation.Volumes;
using Orchestrator.Model;
using Orchestrator.Model.Words;
using Orchestrator.Store;

namespace Orchestrator.Api.Volumes.Moves;

/// <summary>Starts the moves of a drain, one at a time for each node. Pure.</summary>
internal static class DrainMoves
{
    /// <summary>The node's volumes that have neither moved nor failed to move in this drain.</summary>
    public static IEnumerable<Volume> Remaining(StateSnapshot state, Node node)
    {
        if (Draining.MoveRequestOf(node) is null)
            return [];
        var failed = MoveRequests.AllIn(state).Where(move => IsFailureOfDrain(state, move) && move.Source == node.Id)
            .SelectMany(move => move.Volumes).ToHashSet();
        return state.VolumesOn(node.Id).Where(copy => copy.IsActive && (copy.IsBound || !copy.Slots.IsEmpty)
            && !failed.Contains(copy.Name) && !IsCache(state, copy));
    }

    /// <summary>Its row keeps the current drain from trying the volumes again.</summary>
    public static bool IsFailureOfDrain(StateSnapshot state, VolumeMove move) =>
        move.Phase > VolumeMovePhase.Completed && state.Node(move.Source) is { } node
        && Draining.MoveRequestOf(node) == move.Drain;

    /// <returns>the start of a move, or the record of why volumes cannot move; empty if nothing is to be done</returns>
    public static ImmutableArray<Change> Next(StateSnapshot state, Node node, string id, DateTimeOffset now)
    {
        if (node.Status.State == NodeState.Unknown
            || MoveRequests.AllIn(state).Any(move => !move.IsOver && move.Source == node.Id))
            return [];
        var group = Remaining(state, node).Where(copy => copy.Hold is null)
            .Select(copy => new MoveGroup(state, [copy], now))
            .FirstOrDefault(one => one.Copies.All(copy => copy.Hold is null));
        if (group is null)
            return [];
        var move = MoveRequests.RowOf(group, id, now) with { Drain = Draining.MoveRequestOf(node)! };
        var reason = group.Obstacle();
        foreach (var target in reason is null ? TargetsOf(state) : [])
            if (group.RefusalBy(target) is { } refusal)
                reason ??= $"no node can take it; for example, {refusal}";
            else
                return MoveRequests.Begin(state, group, target, move);
        return [Change.Create(move with { Phase = VolumeMovePhase.Failed, Message = reason ?? "no node is active" })];
    }

    /// <summary>Nodes with enough disk space and the fewest volumes come first.</summary>
    private static IEnumerable<Node> TargetsOf(StateSnapshot state) => state.Nodes.Values.Where(node => node.TakesTasks)
        .OrderBy(node => node.Description.EngineLabels.ContainsKey(LabelNames.DiskPressure))
        .ThenBy(node => state.VolumesOn(node.Id).Count(copy => !copy.Slots.IsEmpty || copy.IsIncomplete))
        .ThenBy(node => state.UsageOf(node.Id).Tasks);

    private static bool IsCache(StateSnapshot state, Volume copy) => !copy.Slots.IsEmpty && copy.Slots.All(slot =>
        state.In(copy.Namespace).ServiceNamed(slot[..slot.LastIndexOf('.')]) is { } service
        && VolumeFailover.Of(state, service.Id) == FailoverPolicy.Always);
}
