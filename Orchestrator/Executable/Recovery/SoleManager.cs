using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Executable.Recovery;

/// <summary>Builds the node changes for a cluster that recovers with a single manager.</summary>
internal static class SoleManager
{
    /// <summary>Limits the node records in the transaction to half of the largest Raft log entry.</summary>
    private const int MaxNodeRecordBytes = 4 * 1024 * 1024;

    /// <summary>
    /// Demotes all other managers, because their logs now belong to a different Raft group and they cannot rejoin
    /// with them. Their node records, labels and tasks are kept. Pure.
    /// </summary>
    /// <param name="manager">the desired record of the remaining manager, which may not exist yet</param>
    public static Transaction Of(StateSnapshot state, Node manager)
    {
        // A host that was alone has never had overlay traffic, and must not appear to have some with its successor.
        var wasAlone = state.Nodes.Count == 1;
        var nodes = FormerManagers(state, manager.Id)
            .Select(node => node with
            {
                Spec = node.Spec with { Role = NodeRole.Worker }, ManagerAddress = "",
                Description = wasAlone ? node.Description with { Networking = null } : node.Description,
            })
            .Append(manager);
        var isRestore = state.Node(manager.Id) is null; // from a backup, as opposed to --force-new-cluster
        // A node may have volumes that the backup lacks. Tasks with volumes wait until each node reports its volumes.
        if (isRestore)
            nodes = nodes.UnionBy(NodesToMarkUnreported(state), node => node.Id).Select(PendingReports.MarkUnreported);
        // A move or volume restore may have finished writing its target after this state was saved. Unlock the target.
        var volumes = VolumeLocks.AfterRecovery(state);
        // A volume may have been created on its node after the backup. It must not be created again as an empty one.
        if (isRestore)
            volumes = volumes.Concat(PendingReports.AssumeCreated(state));
        return Transaction.Of(
        [
            .. nodes.Select(node => state.Node(node.Id) is null ? Change.Create(node) : Change.Update(node)),
            .. volumes.DistinctBy(change => change.Key),
        ]);
    }

    public static IEnumerable<Node> FormerManagers(StateSnapshot state, NodeId manager) =>
        state.Nodes.Values.Where(node => node.Spec.Role == NodeRole.Manager && node.Id != manager);

    /// <summary>Selects as many nodes as fit in the log entry, starting with those that have volumes.</summary>
    private static IEnumerable<Node> NodesToMarkUnreported(StateSnapshot state)
    {
        var bytes = 0;
        foreach (var node in state.Nodes.Values.OrderBy(node => node.Description.Volumes is null))
        {
            bytes += RecordSerializer.Serialize(node).Length;
            if (bytes > MaxNodeRecordBytes)
                yield break;
            yield return node;
        }
    }
}
