using Orchestrator.Model.Words;
using Orchestrator.Primitives;

namespace Orchestrator.Model;

/// <summary>The drain deadline, which is a label of the node.</summary>
public static class Draining
{
    public static TimeSpan DeadlineOf(Node node) =>
        node.Spec.Labels.TryGetValue(LabelNames.DrainDeadline, out var text)
        && DurationSyntax.TryParse(text, out var time)
            ? time
            : Defaults.DrainDeadline;

    /// <summary>
    /// A deadline is for one time: when tasks may come again it is forgotten, unless it was just given.
    /// </summary>
    public static NodeSpec Following(NodeSpec before, NodeSpec next) =>
        before.Availability == Availability.Drain && next.Availability != Availability.Drain
        && DeadlineText(next) == DeadlineText(before)
            ? next with { Labels = next.Labels.Remove(LabelNames.DrainDeadline) }
            : next;

    private static string? DeadlineText(NodeSpec spec) => spec.Labels.GetValueOrDefault(LabelNames.DrainDeadline);

    /// <returns>what is wrong with the label; null when nothing is</returns>
    public static string? ProblemOf(NodeSpec spec) =>
        spec.Labels.TryGetValue(LabelNames.DrainDeadline, out var text) && !DurationSyntax.TryParse(text, out _)
            ? $"label {LabelNames.DrainDeadline}: '{text}' is not a valid duration: "
                + "expected a value such as 90s, 15m or 2h"
            : null;
}
