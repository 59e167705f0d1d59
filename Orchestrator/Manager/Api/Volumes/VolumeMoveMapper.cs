using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Volumes;

internal static class VolumeMoveMapper
{
    public static VolumeMoveDto ToDto(VolumeMove move) => new()
    {
        Id = move.Id,
        Volumes = [.. move.Volumes.Select(EngineNames.DisplayName)],
        From = move.SourceName,
        To = move.TargetName,
        Phase = Wire.Name(move.Phase),
        Message = Wire.OrNull(move.Message),
        Note = Wire.OrNull(move.Note),
        Pass = move.Pass,
        Bytes = move.Bytes,
        TotalBytes = move.TotalBytes,
        CreatedAt = move.Meta.CreatedAt,
        StoppedAt = move.StoppedAt,
        EndedAt = move.IsFinished ? move.PhaseSince : null,
    };

    /// <summary>The progress of a node's drain. Volume names include their namespace, as a drain spans all.</summary>
    public static NodeVolumeMovesDto DrainOf(StateSnapshot state, Node node)
    {
        var drainId = DrainMoves.RequestOf(state, node);
        return new()
        {
            Moves =
            [
                .. MoveRecords.AllIn(state)
                    .Where(move => move.Source == node.Id && (!move.IsFinished || move.Drain == drainId))
                    .OrderBy(move => move.Meta.CreatedAt)
                    .Select(move => ToDto(move) with { Volumes = [.. move.Volumes.Select(Qualified)] }),
            ],
            Remaining = [.. DrainMoves.Remaining(state, node).Select(volume => Qualified(volume.Name))],
        };
    }

    private static string Qualified(string name) =>
        Namespaces.Qualify(EngineNames.NamespaceOf(name), EngineNames.DisplayName(name));
}
