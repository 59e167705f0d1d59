using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Upgrades;

/// <summary>Reports what waits for an upgrade. Pure.</summary>
internal static class UpgradeProblems
{
    /// <summary>Null without a quorum: a restarted manager may then lack the entries that raised the format.</summary>
    public static Problem? OfMigration(StateSnapshot state, GroupStatus group) =>
        group.FaultTolerance >= 0 && MigrationBarrier.DescribeWait(group, state) is { } wayForward
            ? new(ProblemKind.Outdated, "cluster", new(Severity.Error, "managers",
                "the state of an older version has not been migrated yet",
                "nothing can be changed, failed tasks and lost nodes are not replaced, and nodes and tasks are shown "
                + "as they were before the upgrade", wayForward))
            : null;

    /// <summary>The stored versions of the nodes are not updated before the migration.</summary>
    public static IEnumerable<Problem> OfNodes(StateSnapshot state) => state.Nodes.Values
        .Where(node => node is { IsReady: true, IsOutdated: true } && MigrationBarrier.IsOpen(state)).Select(OfNode);

    private static Problem OfNode(Node node) => Problem.Of(ProblemKind.Outdated, node, new(Severity.Warn, "nodes",
        $"node {node.Description.Hostname} runs swarmnet {node.Description.DaemonVersion}, which is outdated",
        "its tasks keep running, but it gets no new ones: a task that fails or is updated cannot start there",
        "install this version of swarmnet on that host, and run systemctl restart swarmnet"));
}
