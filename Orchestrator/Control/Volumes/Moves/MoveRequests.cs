using Orchestrator.Control.Backups;

namespace Orchestrator.Control.Volumes.Moves;

/// <summary>Starts and cancels the move of a local volume to another node. A move locks all volumes that must move
/// together, which blocks other moves, backups and restores. Pure.</summary>
public static class MoveRequests
{
    /// <param name="name">in the form of <see cref="Volume.Name"/></param>
    /// <param name="source">selects one node's copy of the volume; null if the volume has only one copy</param>
    /// <param name="others">further names to move from the same node</param>
    public static ImmutableArray<Change> Start(
        StateSnapshot state, string name, Node? source, Node target, string id, DateTimeOffset now,
        params IEnumerable<string> others)
    {
        var copy = SourceOf([.. state.CopiesOf(name)], name, source);
        if (copy.NodeId == target.Id)
            throw StorageException.Conflict($"{copy.Subject()} is already on node {copy.Hostname}");
        var named = others.Except([name])
            .Select(other => SourceOf([.. state.CopiesOf(other)], other, state.Node(copy.NodeId)))
            .Prepend(copy).ToList();
        var group = new MoveGroup(state, named, now)
        {
            NamedPaths = [.. named.Where(one => one.HostPath is not null).Select(one => one.Name)],
        };
        VolumeErrors.RequireUnlocked(state, group.Copies);
        if ((group.SourceProblem() ?? group.TargetProblem(target)) is { } reason)
            throw StorageException.Conflict($"cannot move {copy.Subject()}: {reason}");
        return MoveRecords.Begin(state, group, target, MoveRecords.NewMove(group, id, now));
    }

    /// <summary>Only possible before the cutover. The leader stops the transfer, and then releases the locks.</summary>
    public static ImmutableArray<Change> Cancel(StateSnapshot state, string name, Node? source, DateTimeOffset now) =>
        MoveRecords.AllIn(state).Where(move => !move.IsFinished && move.Volumes.Contains(name))
            .Where(move => source is null || source.Id == move.Source).ToArray() switch
        {
            [] => throw StorageException.Missing($"volume {EngineNames.DisplayName(name)} is not being moved"),
            [{ IsBeforeCutover: false } move] => throw StorageException.Conflict(
                $"volume {EngineNames.DisplayName(name)} is already on node {move.TargetName}: move it back instead"),
            [var move] => [Change.Update(move with { Meta = move.Meta.Touched(now), IsCancelRequested = true })],
            _ => throw StorageException.Conflict(
                $"several copies of volume {EngineNames.DisplayName(name)} are being moved: select one with --from"),
        };

    /// <summary>Chooses the copy to move among those that tasks may mount. Prefers the bound copy, which all tasks of
    /// the volume use.</summary>
    private static Volume SourceOf(Volume[] copies, string name, Node? source)
    {
        var displayName = EngineNames.DisplayName(name);
        var active = copies.Where(copy => copy.IsActive && (source is null || copy.NodeId == source.Id)).ToList();
        if (active.Find(copy => copy.IsBound) is { } bound)
            return bound;
        return active switch
        {
            [var only] => only,
            [] when copies.Length == 0 => throw VolumeErrors.NotFound(name),
            [] => throw StorageException.Missing($"volume {displayName} has no current copy"
                + $"{(source is null ? "" : $" on node {source.Description.Hostname}")}: see swarmnet volume ls"),
            _ => throw StorageException.Conflict(
                $"volume {displayName} has copies on several nodes: select one with --from"),
        };
    }
}
