using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>Decides when a task may start without its local data. Pure.</summary>
public static class VolumeFailover
{
    /// <summary>What the labels state for all mounts. A service's label overrides the cluster's.</summary>
    public static FailoverPolicy Of(StateSnapshot state, ServiceId service) => Of(state, state.Service(service)?.Spec);

    /// <inheritdoc cref="Of(StateSnapshot, ServiceId)"/>
    /// <param name="spec">null for a removed service</param>
    public static FailoverPolicy Of(StateSnapshot state, ServiceSpec? spec)
    {
        if (spec is not null && ServiceOptions.VolumeFailover.IsSet(spec))
            return ServiceOptions.VolumeFailover.Of(spec) ? FailoverPolicy.Always : FailoverPolicy.Never;
        return IsClusterDefault(state) ? FailoverPolicy.NodeLost : FailoverPolicy.Never;
    }

    /// <summary>For the copy of one volume. It may be on a node's disk although its mount says otherwise, because
    /// Docker ignores the driver options for an existing volume.</summary>
    public static FailoverPolicy Of(StateSnapshot state, ServiceTask task, VolumeMount mount) =>
        mount.Owner is null && EffectiveValues.Of(state, task, mount.Mount) is { Backing: Backing.Managed } values
            ? values.OnLoss
            : Of(state, task.ServiceId);

    /// <summary>The task's volumes or host paths keep its replacement on the same node.</summary>
    public static bool IsPinnedByData(StateSnapshot state, ServiceTask task)
    {
        var spec = state.SpecOf(task);
        if (task.NodeId is not { } node || !state.HasMounts(spec))
            return false;
        return VolumeMounts.Of(state, task)
                .Any(mount => mount.IsLocalOn(state.Node(node)) && Of(state, task, mount) == FailoverPolicy.Never)
            || HostMount.AllOf(spec, task.Slot).Any(mount => PathCopies.OwnCopy(state, spec, mount)?.NodeId == node
                && EffectiveValues.Of(state, task, mount.Mount) is { OnLoss: FailoverPolicy.Never } values
                && PathCopies.Binds(values));
    }

    public static bool IsClusterDefault(StateSnapshot state) =>
        ServiceOptions.VolumeFailover.Read(state.Cluster?.Spec.Labels);

    /// <param name="node">null: it was removed</param>
    public static bool IsLost(Node? node) =>
        node is null or { IsDown: true } or { Spec.Availability: Availability.Drain };
}
