using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>
/// Records the removal of a volume name for nodes that may have copies that a restored state lacks.
/// <see cref="VolumeRecovery"/> removes those copies when their node reports them. A copy is the volume on one node.
/// Generations are timestamps that order the copies and removals of a name. Pure.
/// </summary>
internal static class Tombstones
{
    /// <summary>Adds a tombstone for each node that may have such a copy.</summary>
    /// <param name="requestId">a unique ID for this removal</param>
    /// <returns>conditions for the same transaction as the draft's changes</returns>
    public static Change[] Add(
        StateSnapshot state, VolumeDraft draft, string name, string requestId, DateTimeOffset now)
    {
        if (state.Format < Formats.Version05)
            return [];
        Node[] nodes =
        [
            .. new PendingReports(state, now).Unreported,
            .. state.Nodes.Values.Where(node => !PendingReports.LacksReport(node) && ReportsCopyOf(node, name)),
        ];
        foreach (var node in nodes)
        {
            var row = draft.New(name, node, requestId + node.Key);
            draft.PutKeepingGeneration(draft.WithNextGeneration(row with
            {
                EngineName = $"{name}-{row.Id[..8]}", IsTombstone = true, IsStale = true, IsPerNode = true,
                Removal = requestId,
            }));
        }
        return [.. nodes.Select(Change.Require)];
    }

    /// <returns>the latest removal of the name after the copy's last change; null if there is none</returns>
    public static Volume? Covering(VolumeDraft draft, Volume copy) => draft.CopiesOf(copy.Name)
        .Where(row => row.IsTombstone && row.Generation > copy.Generation).MaxBy(row => row.Generation);

    /// <summary>Call it after <see cref="VolumeRecovery"/> has recorded all that the node reports.</summary>
    /// <param name="node">null if it was removed</param>
    public static void DeleteIfObsolete(VolumeDraft draft, Volume tombstone, Node? node)
    {
        if (node is null || (!node.IsDown && !PendingReports.LacksReport(node)))
            draft.Delete(tombstone);
    }

    private static bool ReportsCopyOf(Node node, string name) =>
        node.Description.Volumes?.Volumes.Any(found => found.Identity?.Name == name) == true;
}
