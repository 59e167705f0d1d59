using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>
/// After a cluster restore, a node may have a copy of a volume (its data on that node) that the state lacks. Removing
/// the volume leaves a tombstone for that node, so that <see cref="VolumeRecovery"/> removes the copy once the node
/// reports it. A generation is a timestamp that orders the copies and removals of a volume. Pure.
/// </summary>
internal static class Tombstones
{
    /// <summary>Adds a tombstone for each node that may have such a copy.</summary>
    /// <param name="requestId">a unique ID for this removal</param>
    /// <returns>version checks on those nodes, to commit together with the pending changes in the draft</returns>
    public static Change[] Add(
        StateSnapshot state, VolumeDraft draft, string name, string requestId, DateTimeOffset now)
    {
        if (state.Format < Formats.Version05)
            return [];
        Node[] nodes =
        [
            .. new PendingReports(state, now).UnreportedNodes,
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

    /// <returns>the volume's latest tombstone that is newer than the copy; null if there is none</returns>
    public static Volume? NewerThan(VolumeDraft draft, Volume copy) => draft.CopiesOf(copy.Name)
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
