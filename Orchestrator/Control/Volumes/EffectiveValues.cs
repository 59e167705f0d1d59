using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>The values that apply to a mount now. A service's labels override the cluster's volume failover, and both
/// override the table. Labels come from the current spec, also for the tasks of earlier revisions. Pure.</summary>
public static class EffectiveValues
{
    public static MountValues Of(StateSnapshot state, ServiceTask task, Mount mount) =>
        Of(state, CurrentSpecOf(state, task), state.DataOf(task), mount, task.Slot);

    public static MountValues Of(StateSnapshot state, Service service, Mount mount) =>
        Of(state, service.Spec, state.DataOf(service), mount);

    /// <summary>A host path whose record lists the service keeps it there, unless the user has released it.</summary>
    public static MountValues Of(StateSnapshot state, ServiceSpec spec, DataValues data, Mount mount, int slot = 1)
    {
        var host = HostMount.Of(spec, slot, mount);
        var values = Of(state, spec, data.Find(mount) ?? new()
        {
            Source = mount.Source, Target = MountSources.Normalize(mount.Target),
            Backing = host is null ? Backing.Managed : Backing.Host,
        });
        if (host is null || values is not { Scope: MountScope.Node, ScopeRow: not (MountRow.Stated or MountRow.Swarm) }
            || PathCopies.OwnCopy(state, spec, host) is not { } copy || !host.IsBoundBy(copy, values))
            return values;
        return AsBound(values);
    }

    internal static MountValues AsBound(MountValues values) => values.LossRow is MountRow.Stated or MountRow.Cluster
        ? values.With(MountScope.Shared, MountRow.Bound)
        : values.With(MountScope.Shared, MountRow.Bound).With(FailoverPolicy.Never, MountRow.Bound);

    /// <inheritdoc cref="DataValues.OfUnnamed"/>
    public static MountValues OfUnnamed(StateSnapshot state, Service service, string container, string path) =>
        Of(state, service.Spec, state.DataOf(service).OfUnnamed(container, path));

    /// <summary>For the task's node, which reads no labels.</summary>
    public static DataValues AllOf(StateSnapshot state, ServiceTask task)
    {
        var (spec, data) = (CurrentSpecOf(state, task), state.DataOf(task));
        if (!ServiceOptions.Storage.IsSet(spec))
            return data;
        var containers = spec.Template.PodContainers().Select(item => item.Name).Prepend("");
        var ofImages = ServiceOptions.Storage.Of(spec).Select(item => item.Target)
            .Except(data.Mounts.Select(values => values.Target))
            .SelectMany(_ => containers, (target, container) => data.OfUnnamed(container, target));
        return data with { Mounts = [.. data.Mounts.Concat(ofImages).Select(one => StatedValues.Apply(spec, one))] };
    }

    public static MountValues Of(StateSnapshot state, ServiceSpec spec, MountValues stored)
    {
        if (!VolumeFailover.IsClusterDefault(state) || ServiceOptions.VolumeFailover.IsSet(spec))
            return StatedValues.Apply(spec, stored);
        var values = stored.With(FailoverPolicy.NodeLost, MountRow.Cluster);
        return StatedValues.Apply(spec, stored.Backing == Backing.Managed && StatedValues.IsSeparable(spec, stored)
            ? values.With(MountScope.Node, MountRow.Cluster)
            : values);
    }

    private static ServiceSpec CurrentSpecOf(StateSnapshot state, ServiceTask task) =>
        state.AllNamespaces.Service(task.ServiceId)?.Spec ?? state.SpecOf(task);
}
