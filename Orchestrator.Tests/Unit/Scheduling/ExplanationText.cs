using System.Text;
using Orchestrator.Control.Scheduling.Explaining;

namespace Orchestrator.Tests.Unit.Scheduling;

/// <summary>Formats explanations for the golden scenario files.</summary>
internal static class ExplanationText
{
    public static string Of(Explanation explanation)
    {
        var text = new StringBuilder();
        text.Append($"  {explanation.Strategy.ToString().ToLowerInvariant()}: fits {explanation.EligibleCount} of {explanation.Nodes}");
        text.Append(explanation.Tied > 1 ? $", {explanation.Tied} alike\n" : "\n");
        foreach (var (node, score) in explanation.Best)
            text.Append($"    {node.Id}: {(score.Load is { } load ? Of(load) : Of(score))}\n");
        foreach (var refusals in explanation.Rejections)
        {
            text.Append($"  {refusals.Summary}; until {refusals.RetryTriggers}\n");
            foreach (var refused in refusals.Shown)
                text.Append($"    {refused.Node.Id}: {refused.Detail} → {refused.Remedy}\n");
        }
        return text.Append(explanation.Reason.Length > 0 ? $"  {explanation.Reason}\n" : "").ToString();
    }

    private static string Of(LoadScore load) => FormattableString.Invariant(
        $"load {load.Percent:0} %, cpu {load.CpuPercent:0} %, memory {load.MemoryPercent:0} %, network {load.NetworkPercent:0} %, ")
        + $"{load.Replicas} of the service{(load.IsEstimate ? ", estimated" : "")}";

    private static string Of(NodeScore score) => $"{score.Failures} failures, {score.UnmetSoftConstraints} unmet, "
        + $"branches {(score.TasksInDomains.IsEmpty ? "-" : string.Join('/', score.TasksInDomains))}, {score.TasksOfService} of the service, "
        + FormattableString.Invariant($"{score.ReservedPercent:0.#} %, {score.Tasks} tasks");
}
