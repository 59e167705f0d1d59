namespace Orchestrator.Control.Volumes;

/// <summary>Reads <see cref="ServiceOptions.VolumeFailover"/>. A service's label overrides the cluster's.</summary>
public static class VolumeFailover
{
    public static FailoverPolicy Of(StateSnapshot state, ServiceId service) => Of(state, state.Service(service)?.Spec);

    /// <param name="spec">null for a removed service</param>
    public static FailoverPolicy Of(StateSnapshot state, ServiceSpec? spec)
    {
        if (spec is not null && ServiceOptions.VolumeFailover.IsSet(spec))
            return ServiceOptions.VolumeFailover.Of(spec) ? FailoverPolicy.Always : FailoverPolicy.Never;
        return IsClusterDefault(state) || (spec is not null && HasOnlyCaches(state, spec))
            ? FailoverPolicy.NodeLost
            : FailoverPolicy.Never;
    }

    /// <summary>By the Filesystem Hierarchy Standard, a program can regenerate what it stores in /var/cache. Sharing
    /// that would put all replicas on one node, where they fail together.</summary>
    private static bool HasOnlyCaches(StateSnapshot state, ServiceSpec spec) =>
        spec.Mode.Replicas > 1 && spec.Template.HasMounts() && DataDefaults.ApplyToNew(spec)
        && spec.Template.AllMounts().All(mount => mount.Type == MountType.Tmpfs
            || (mount is { Type: MountType.Volume, ReadOnly: false }
                && MountSources.IsWithin(MountSources.Normalize(mount.Target), "/var/cache")))
        && !KeptVolumes.Of(state, spec).Any();

    /// <summary>The task's volumes or bind mounts pin its replacement to the same node.</summary>
    public static bool IsPinnedByData(StateSnapshot state, ServiceTask task) =>
        LocalData.KindOf(state, task) == LocalDataKind.Pinned && Of(state, task.ServiceId) == FailoverPolicy.Never;

    public static bool IsClusterDefault(StateSnapshot state) =>
        ServiceOptions.VolumeFailover.Read(state.Cluster?.Spec.Labels);

    /// <param name="node">null: it was removed</param>
    public static bool IsLost(Node? node) =>
        node is null or { IsDown: true } or { Spec.Availability: Availability.Drain };
}
