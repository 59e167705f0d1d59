using Orchestrator.Control.Nodes;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Nodes;

/// <summary>Names the jobs that drains wait for, in <c>doctor</c> and in the response to a drain. Pure.</summary>
internal static class DrainDiagnosis
{
    public static IEnumerable<Finding> Of(StateSnapshot state) =>
        state.Nodes.Values.SelectMany(node => Of(state, node));

    public static IEnumerable<string> WarningsFor(StateSnapshot state, Node node) =>
        Of(state, node).Select(finding => $"{finding.Summary}: {finding.Detail}; {finding.Fix}");

    private static IEnumerable<Finding> Of(StateSnapshot state, Node node) =>
        from task in DrainedJobs.AwaitedOn(state, node).DistinctBy(task => task.ServiceId)
        let spec = state.SpecOf(task)
        select new Finding(
            Severity.Warn, "nodes",
            $"the drain of node {node.Description.Hostname} waits for job "
                + Namespaces.Qualify(spec.Namespace, spec.Name),
            "the job may not be restarted",
            "to stop it, so that it starts again on another node, set a deadline for all remaining tasks: "
                + DrainedJobs.CommandToEnd(node));
}
