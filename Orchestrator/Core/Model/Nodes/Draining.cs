using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Model;

/// <summary>The options of a drain, which are labels of the node: its deadline, and whether volumes move.</summary>
public static class Draining
{
    private static readonly ImmutableArray<string> Labels = [LabelNames.DrainDeadline, LabelNames.MoveVolumes];

    public static TimeSpan DeadlineOf(Node node) => ExplicitDeadlineOf(node) ?? Defaults.DrainDeadline;

    public static TimeSpan? ExplicitDeadlineOf(Node node) =>
        node.Spec.Labels.TryGetValue(LabelNames.DrainDeadline, out var text)
        && DurationSyntax.TryParse(text, out var time)
            ? time
            : null;

    /// <summary>Identifies the request to move the node's volumes; null unless the node is drained with them. Each new
    /// value retries the volumes that could not be moved.</summary>
    public static string? MoveRequestOf(Node node) => node.Spec.Availability == Availability.Drain
        && node.Spec.Labels.GetValueOrDefault(LabelNames.MoveVolumes) is { Length: > 0 } request and not "false"
            ? request
            : null;

    /// <summary>A drain's labels are removed when it ends, unless they were changed in the same update.</summary>
    public static NodeSpec AfterUpdate(NodeSpec before, NodeSpec next) =>
        before.Availability == Availability.Drain && next.Availability != Availability.Drain
            ? next with
            {
                Labels = next.Labels.RemoveRange(Labels.Where(
                    label => next.Labels.GetValueOrDefault(label) == before.Labels.GetValueOrDefault(label))),
            }
            : next;

    /// <returns>an error message; null if the label is absent or valid</returns>
    public static string? ProblemOf(NodeSpec spec) =>
        spec.Labels.TryGetValue(LabelNames.DrainDeadline, out var text) && !DurationSyntax.TryParse(text, out _)
            ? $"label {LabelNames.DrainDeadline}: '{text}' is not a valid duration: "
                + "expected a value such as 90s, 15m or 2h"
            : null;
}
