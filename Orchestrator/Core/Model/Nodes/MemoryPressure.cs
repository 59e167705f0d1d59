using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

/// <summary>How memory pressure and its evictions appear in the stored state.</summary>
public static class MemoryPressure
{
    /// <returns>the reason, or null without pressure</returns>
    public static string? Of(Node node) => node.Description.EngineLabels.GetValueOrDefault(LabelNames.MemoryPressure);

    /// <param name="reason">empty without pressure</param>
    public static NodeDescription WithMemoryPressure(this NodeDescription description, string reason) =>
        description with
        {
            EngineLabels = reason.Length == 0
                ? description.EngineLabels.Remove(LabelNames.MemoryPressure)
                : description.EngineLabels.SetItem(LabelNames.MemoryPressure, reason),
        };

    public static bool EvictsTasks(ClusterSpec? cluster) =>
        cluster?.Labels.GetValueOrDefault(LabelNames.MemoryEviction) == "true";

    public static bool HasEvicted(ServiceTask? task) => task?.Eviction?.Cause == StopCause.MemoryPressure;

    /// <returns>null if the labels are valid</returns>
    public static string? ProblemOf(ClusterSpec cluster) =>
        cluster.Labels.GetValueOrDefault(LabelNames.MemoryEviction) is null or "true" or "false"
            ? null
            : $"label {LabelNames.MemoryEviction}: must be true or false";
}
