using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>Reports nodes that take no new tasks because a disk is full.</summary>
internal static class DiskDiagnosis
{
    private const int MaxFindings = 20;

    /// <param name="self">has a finding of its own</param>
    public static IEnumerable<Finding> Of(StateSnapshot state, NodeId? self) => state.Nodes.Values
        .Where(node => node.IsReady && node.Id != self)
        .SelectMany(node => Of(
            $"node {node.Description.Hostname}", node.Description.EngineLabels.GetValueOrDefault(LabelNames.DiskFull)))
        .Take(MaxFindings);

    public static IEnumerable<Finding> Of(string node, string? reason) => string.IsNullOrEmpty(reason) ? [] :
    [
        new Finding(Severity.Error, "disk", $"the disk of {node} is full: {reason}",
            "the node takes no new tasks; its running tasks continue",
            "free disk space on the node (swarmnet image prune, docker system df), or lower its --min-free-disk"),
    ];
}
