using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes.Moves;

/// <summary>Finds and creates the stored records of volume moves. A move locks the source node's copy of the volume and
/// the target node's copy with a <see cref="VolumeLock"/>. Pure.</summary>
public static class MoveRecords
{
    private const int MaxUnnamedBytes = 8 << 20;

    public static IEnumerable<VolumeMove> AllIn(StateSnapshot state) => state.All(StoredKinds.VolumeMoves).Values;

    /// <summary>The volume's move in progress, or else its latest one.</summary>
    public static VolumeMove? LatestOf(StateSnapshot state, string name) =>
        AllIn(state).Where(move => move.Volumes.Contains(name)).MaxBy(move => (!move.IsFinished, move.Meta.CreatedAt));

    public static VolumeMove NewMove(MoveGroup group, string id, DateTimeOffset now) => new()
    {
        Id = id,
        Meta = ObjectMeta.New(now),
        Volumes = [.. group.Copies.Select(copy => copy.Name)],
        Source = group.Copies[0].NodeId,
        SourceName = group.Copies[0].Hostname,
        PhaseSince = now,
        NamedPaths = group.NamedPaths,
    };

    public static ImmutableArray<Change> Begin(StateSnapshot state, MoveGroup group, Node target, VolumeMove move)
    {
        move = move with { Target = target.Id, TargetName = target.Description.Hostname };
        var changeSet = new VolumeChangeSet(state, move.Meta.CreatedAt);
        VolumeLocks.Lock(changeSet, group.Copies, LockOf(move));
        foreach (var copy in group.Copies)
            VolumeCutover.Begin(
                changeSet, copy.Name, target, LockOf(move), NestedPaths.MovesAsData(state, copy, move.NamedPaths));
        return [Change.Create(move), .. changeSet.Changes];
    }

    public static VolumeLock LockOf(VolumeMove move) =>
        new() { Table = Table.VolumeMoves, Operation = move.Id, Reason = $"being moved to node {move.TargetName}" };

    /// <summary>What one end of the transfer reads or writes. A read-only project path follows its tasks only if it is
    /// as small as an upload.</summary>
    public static ImmutableArray<VolumeReference> ReferencesOn(StateSnapshot state, VolumeMove move, NodeId? node) =>
    [
        .. from copy in CopiesOn(state, move, node)
           let reference = NestedPaths.ReferenceTo(state, copy)
           select copy is { IsFolder: true, IsActive: true } && !NestedPaths.MovesAsData(state, copy, move.NamedPaths)
               ? reference with { Place = reference.Place! with { MaxBytes = MaxUnnamedBytes } }
               : reference,
    ];

    /// <summary>The copies that the move has locked on the node, in the order of the move's volumes.</summary>
    public static Volume[] CopiesOn(StateSnapshot state, VolumeMove move, NodeId? node) =>
        [.. move.Volumes.SelectMany(name => state.CopiesOn(name, node)).Where(copy => copy.Lock?.Operation == move.Id)];
}
