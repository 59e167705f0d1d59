using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Volumes;

/// <summary>When a task may start without the data of its local volume.</summary>
public enum FailoverPolicy
{
    Never,

    /// <summary>When the node is down, drained, removed or excluded by constraints: the cluster's setting.</summary>
    NodeLost,

    /// <summary>Whenever the node cannot take the task, and when the volume is missing: a service's opt-out.</summary>
    Always,
}

/// <summary>Reads <see cref="ServiceOptions.VolumeFailover"/>. A service's label overrides the cluster's.</summary>
public static class VolumeFailover
{
    public static FailoverPolicy Of(StateSnapshot state, ServiceId service)
    {
        if (state.Service(service)?.Spec is { } spec && ServiceOptions.VolumeFailover.IsSet(spec))
            return ServiceOptions.VolumeFailover.Of(spec) ? FailoverPolicy.Always : FailoverPolicy.Never;
        return IsClusterDefault(state) ? FailoverPolicy.NodeLost : FailoverPolicy.Never;
    }

    /// <summary>The task's volumes or bind mounts pin its replacement to the same node.</summary>
    public static bool IsPinnedByData(StateSnapshot state, ServiceTask task) =>
        LocalData.KindOf(state, task) == LocalDataKind.Pinned && Of(state, task.ServiceId) == FailoverPolicy.Never;

    public static bool IsClusterDefault(StateSnapshot state) => state.Format < Formats.Volumes
        || ServiceOptions.VolumeFailover.Read(state.Cluster?.Spec.Labels);

    /// <param name="node">null: it was removed</param>
    public static bool IsLost(Node? node) =>
        node is null or { IsDown: true } or { Spec.Availability: Availability.Drain };
}
