using Orchestrator.Model;
using Orchestrator.Model.Words;
using Orchestrator.Store;

namespace Orchestrator.Allocation.Volumes;

/// <summary>When a task may start without the data of its local volume.</summary>
internal enum FailoverPolicy
{
    Never,

    /// <summary>When the node is down, drained, removed or excluded by constraints: the cluster's setting.</summary>
    NodeLost,

    /// <summary>Whenever the node cannot take the task, and when the volume is missing: a service's opt-out.</summary>
    Always,
}

/// <summary>Reads <see cref="LabelNames.VolumeFailover"/>. A service's label overrides the cluster's.</summary>
internal static class VolumeFailover
{
    public static FailoverPolicy Of(StateSnapshot state, ServiceId service) =>
        state.Service(service)?.Spec.Labels.GetValueOrDefault(LabelNames.VolumeFailover) switch
        {
            "true" => FailoverPolicy.Always,
            null when IsClusterDefault(state) => FailoverPolicy.NodeLost,
            _ => FailoverPolicy.Never,
        };

    /// <summary>The task's volumes allow its replacement on no other node.</summary>
    public static bool IsPinned(StateSnapshot state, ServiceTask task) => task.NodeId is { } node
        && VolumeMounts.Of(state, task).Any(mount => mount.IsLocalOn(state.Node(node)))
        && Of(state, task.ServiceId) == FailoverPolicy.Never;

    public static bool IsClusterDefault(StateSnapshot state) => state.Level < Formats.Volumes
        || state.Cluster?.Spec.Labels.GetValueOrDefault(LabelNames.VolumeFailover) == "true";

    /// <param name="node">null: it was removed</param>
    public static bool IsLost(Node? node) =>
        node is null or { IsDown: true } or { Spec.Availability: Availability.Drain };

    /// <returns>null if the label is valid or absent</returns>
    public static string? ProblemOf(ImmutableSortedDictionary<string, string> labels) =>
        labels.TryGetValue(LabelNames.VolumeFailover, out var text) && text is not ("true" or "false")
            ? $"label {LabelNames.VolumeFailover}: '{text}' is not valid: use true or false"
            : null;
}
