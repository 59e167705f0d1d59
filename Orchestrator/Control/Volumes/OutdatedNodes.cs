using Orchestrator.Control.Backups;

namespace Orchestrator.Control.Volumes;

/// <summary>Keeps backups, restores, moves and resets away from outdated nodes, where a task that they stop could not
/// be replaced. A node that is down does not count, so that its volumes can still be recovered elsewhere. Pure.
/// </summary>
internal static class OutdatedNodes
{
    public static string Describe(Node node) => $"node {node.Description.Hostname} {node.OutdatedReason}";

    /// <returns>null unless one of the nodes is outdated and not down</returns>
    public static string? ProblemOf(StateSnapshot state, params IEnumerable<NodeId?> nodes) =>
        nodes.Select(state.Node).FirstOrDefault(node => node is { IsDown: false, IsOutdated: true }) is { } outdated
            ? Describe(outdated)
            : null;

    public static IEnumerable<NodeId?> NodesOf(IEnumerable<Volume> copies) =>
        copies.Select(copy => (NodeId?)copy.NodeId);

    /// <exception cref="StorageException">one of the nodes is outdated and not down</exception>
    public static void RequireNone(StateSnapshot state, params IEnumerable<NodeId?> nodes)
    {
        if (ProblemOf(state, nodes) is { } problem)
            throw StorageException.Conflict(problem);
    }
}
