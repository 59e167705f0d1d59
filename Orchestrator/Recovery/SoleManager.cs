using Orchestrator.Allocation.Volumes;
using Orchestrator.Model;
using Orchestrator.Store;

namespace Orchestrator.Recovery;

/// <summary>The change that a cluster's nodes go through when one manager carries on alone.</summary>
internal static class SoleManager
{
    /// <summary>
    /// All other managers become workers: their part of the log is of another group now, so that they could not come
    /// back as what they were. Their rows, labels and tasks stay. Pure.
    /// </summary>
    /// <param name="manager">as it is to be; its row may exist or not</param>
    public static Transaction Of(StateSnapshot state, Node manager)
    {
        var nodes = FormerManagers(state, manager.Id)
            .Select(node => node with { Spec = node.Spec with { Role = NodeRole.Worker }, ManagerAddress = "" })
            .Append(manager);
        var isRestore = state.Node(manager.Id) is null;
        if (isRestore && state.Level >= Formats.DataSafety)
            nodes = nodes.UnionBy(state.Nodes.Values, node => node.Id).Select(PendingReports.Awaited);
        return Transaction.Of(
        [
            .. nodes.Select(node => state.Node(node.Id) is null ? Change.Create(node) : Change.Update(node)),
            .. VolumeHolds.AfterRecovery(state),
        ]);
    }

    public static IEnumerable<Node> FormerManagers(StateSnapshot state, NodeId manager) =>
        state.Nodes.Values.Where(node => node.Spec.Role == NodeRole.Manager && node.Id != manager);
}
