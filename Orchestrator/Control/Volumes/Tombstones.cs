namespace Orchestrator.Control.Volumes;

/// <summary>After the cluster is restored from a backup, the state may lack a node's copy of a volume. Removing the
/// volume leaves a tombstone for that node, so that <see cref="VolumeRecovery"/> deletes the copy once the node reports
/// it. Copies and tombstones are ordered by their generation, which is a timestamp. Pure.</summary>
internal static class Tombstones
{
    /// <summary>Adds a tombstone for each node that has a copy, or has not reported since the restore.</summary>
    /// <returns>version checks on those nodes, to commit together with the change set</returns>
    public static Change[] Add(
        StateSnapshot state, VolumeChangeSet changeSet, string name, string removalId, DateTimeOffset now)
    {
        Node[] nodes =
        [
            .. new PendingReports(state, now).UnreportedNodes,
            .. state.Nodes.Values.Where(node => !PendingReports.LacksReport(node) && ReportsCopyOf(node, name)),
        ];
        foreach (var node in nodes)
        {
            var record = changeSet.New(name, node, removalId + node.Key); // removalId must be unique
            // No task mounts a stale copy, so the tombstone keeps none on this node. The suffix gives it its own key.
            var tombstone = changeSet.WithNextGeneration(record with
            {
                EngineName = $"{name}-{record.Id[..8]}", IsTombstone = true, IsStale = true, IsPerNode = true,
                RemovalId = removalId,
            });
            changeSet.PutKeepingGeneration(tombstone); // its generation is already above those of all known copies
        }
        return [.. nodes.Select(Change.Precondition)];
    }

    /// <returns>the volume's latest tombstone that is newer than the copy; null if there is none</returns>
    public static Volume? NewerThan(VolumeChangeSet changeSet, Volume copy) => changeSet.CopiesOf(copy.Name)
        .Where(record => record.IsTombstone && record.Generation > copy.Generation).MaxBy(record => record.Generation);

    /// <summary>Deletes the tombstone if its node was removed (null), or is up and has reported its volumes. Call this
    /// only after <see cref="VolumeRecovery"/> has stored that report.</summary>
    public static void DeleteIfObsolete(VolumeChangeSet changeSet, Volume tombstone, Node? node)
    {
        if (node is null || (!node.IsDown && !PendingReports.LacksReport(node)))
            changeSet.Delete(tombstone);
    }

    private static bool ReportsCopyOf(Node node, string name) =>
        node.Description.Volumes?.Volumes.Any(found => found.Identity?.Name == name) == true;
}
