using Orchestrator.Model.Words;

namespace Orchestrator.Model;

/// <summary>A service label: DNS lists tasks before they are ready, so that cluster members find each other.</summary>
public static class NotReadyTasks
{
    public static bool ArePublished(ServiceSpec spec) =>
        spec.Labels.GetValueOrDefault(LabelNames.PublishNotReady) == "true";

    /// <returns>what is wrong with the label; null when nothing is</returns>
    public static string? ProblemOf(ServiceSpec spec) =>
        spec.Labels.TryGetValue(LabelNames.PublishNotReady, out var value) && value is not ("true" or "false")
            ? $"label {LabelNames.PublishNotReady}: unknown value '{value}', need true or false"
            : null;
}
