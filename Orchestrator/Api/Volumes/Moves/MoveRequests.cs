using Orchestrator.Allocation.Volumes;
using Orchestrator.Model;
using Orchestrator.Store;

namespace Orchestrator.Api.Volumes.Moves;

/// <summary>Starts and cancels moves. Pure.</summary>
internal static class MoveRequests
{
    public static IEnumerable<VolumeMove> AllIn(StateSnapshot state) => state.All(StoredKinds.VolumeMoves).Values;

    /// <summary>The volume's move that is under way, or else its latest one.</summary>
    public static VolumeMove? LatestOf(StateSnapshot state, string name) =>
        AllIn(state).Where(move => move.Volumes.Contains(name)).MaxBy(move => (!move.IsOver, move.Meta.CreatedAt));

    /// <param name="name">as <see cref="Volume.Name"/></param>
    /// <param name="source">null if the volume has one copy</param>
    /// <exception cref="ApiException">the move is not possible</exception>
    public static ImmutableArray<Change> Start(
        StateSnapshot state, string name, Node? source, Node target, string id, DateTimeOffset now)
    {
        var copy = SourceOf(new VolumeDraft(state, now).CopiesOf(name), name, source);
        if (copy.NodeId == target.Id)
            throw ApiException.Conflict($"volume {copy.PlainName} is already on node {copy.Hostname}");
        var group = new MoveGroup(state, [copy], now);
        VolumeWrites.RequireNoHold(group.Copies);
        return (group.Obstacle() ?? group.RefusalBy(target)) is { } reason
            ? throw ApiException.Conflict($"cannot move volume {copy.PlainName}: {reason}")
            : Begin(state, group, target, RowOf(group, id, now));
    }

    /// <summary>The leader ends the transfer first, and then releases the volumes.</summary>
    public static ImmutableArray<Change> Cancel(StateSnapshot state, string name, Node? source, DateTimeOffset now) =>
        AllIn(state).Where(move => !move.IsOver && move.Volumes.Contains(name))
            .Where(move => source is null || source.Id == move.Source).ToArray() switch
        {
            [] => throw ApiException.Missing($"volume {EngineNames.Plain(name)} is not being moved"),
            [{ IsBeforeSwitch: false } move] => throw ApiException.Conflict(
                $"volume {EngineNames.Plain(name)} is already on node {move.TargetName}: move it back instead"),
            [var move] => [Change.Update(move with { Meta = move.Meta.Touched(now), IsCancelRequested = true })],
            _ => throw ApiException.Conflict(
                $"several copies of volume {EngineNames.Plain(name)} are being moved: select one with --from"),
        };

    public static VolumeMove RowOf(MoveGroup group, string id, DateTimeOffset now) => new()
    {
        Id = id,
        Meta = ObjectMeta.New(now),
        Volumes = [.. group.Copies.Select(copy => copy.Name)],
        Source = group.Copies[0].NodeId,
        SourceName = group.Copies[0].Hostname,
        PhaseSince = now,
    };

    public static ImmutableArray<Change> Begin(StateSnapshot state, MoveGroup group, Node target, VolumeMove move)
    {
        move = move with { Target = target.Id, TargetName = target.Description.Hostname };
        var draft = new VolumeDraft(state, move.Meta.CreatedAt);
        VolumeHolds.Place(state, draft, group.Copies, HoldOf(move), move.Meta.CreatedAt);
        foreach (var name in move.Volumes)
            VolumeSwitch.Begin(draft, name, target, HoldOf(move));
        return [Change.Create(move), .. draft.Changes];
    }

    public static VolumeHold HoldOf(VolumeMove move) =>
        new() { Table = Table.VolumeMoves, Operation = move.Id, Reason = $"being moved to node {move.TargetName}" };

    /// <summary>The copies that the move holds on one of its nodes, in the order of its volumes.</summary>
    public static Volume[] CopiesOn(StateSnapshot state, VolumeMove move, NodeId? node) =>
    [
        .. move.Volumes.SelectMany(name => state.Volumes.StartingWith($"{name}/{node?.Value}/"))
            .Select(row => row.Value).Where(copy => copy.Hold?.Operation == move.Id),
    ];

    private static Volume SourceOf(IReadOnlyList<Volume> copies, string name, Node? source)
    {
        var shown = EngineNames.Plain(name);
        var active = copies.Where(copy => copy.IsActive && (source is null || copy.NodeId == source.Id)).ToList();
        return active.Find(copy => copy.IsBound) ?? active switch
        {
            [var only] => only,
            [] when copies.Count == 0 => throw VolumeView.NotFound(name),
            [] => throw ApiException.Missing($"volume {shown} has no current copy"
                + $"{(source is null ? "" : $" on node {source.Description.Hostname}")}: see swarmnet volume ls"),
            _ => throw ApiException.Conflict($"volume {shown} has copies on several nodes: select one with --from"),
        };
    }
}
