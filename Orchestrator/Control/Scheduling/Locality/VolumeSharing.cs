using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Tracks which services mount the same data, so that a first placement suits all of them.</summary>
internal sealed class VolumeSharing(StateSnapshot state, PathLocator paths)
{
    private ILookup<string, Service> ServicesByVolume => field ??= (
        from service in state.Services.Values
        from name in LocalVolumesOf(service)
        select (Name: name, Service: service)).ToLookup(use => use.Name, use => use.Service, StringComparer.Ordinal);

    /// <summary>A service with one replica mounts the volume, so the volume must exist on only one node.</summary>
    public bool HasSingleReplicaUser(string name) => ServicesByVolume[name]
        .Any(service => !service.Spec.Mode.IsGlobal && AutoscaleOptions.MaxConcurrency(service.Spec) == 1);

    /// <summary>The replicas of a service share one copy, so its other users must not split it.</summary>
    public bool HasSharingUser(VolumeMount volume) => ServicesByVolume[volume.Name].Any(service =>
        service.Spec.Template.AllMounts()
            .Any(mount => mount.Source == volume.Mount.Source && ReplicaSharing.IsShared(state, service, mount)));

    public bool HasGlobalUser(string name) => ServicesByVolume[name].Any(service => service.Spec.Mode.IsGlobal);

    /// <summary>The nodes that suit all services linked to this one by shared volumes and host paths; empty for any
    /// node.</summary>
    /// <param name="changeSet">the volumes, including those that the current scheduling decision has placed</param>
    public IEnumerable<NodeId> NodesFor(Service service, VolumeChangeSet changeSet)
    {
        var linked = Graph.Reachable([service], NeighborsOf, one => one.Id);

        // Data that has a node already ties all these services to it.
        var taken = linked.SelectMany(LocalVolumesOf).SelectMany(changeSet.CopiesOf).Where(copy => copy.IsBound)
            .Select(copy => copy.NodeId).Concat(linked.SelectMany(paths.NodesOf)).Take(1).ToList();
        if (linked.Count > 1 && taken.Count > 0)
            return taken;
        var allowed = state.Nodes.Values.Where(node => linked.TrueForAll(one => NodeEligibility.Allows(node, one.Spec)))
            .Select(node => node.Id).ToList();
        var withPaths = allowed.FindAll(node => linked.TrueForAll(one => paths.WereFoundOn(one, node)));
        if (withPaths.Count > 0 && withPaths.Count < allowed.Count)
            return withPaths;
        return linked.Count > 1 ? allowed : [];
    }

    /// <summary>When the newest service of the same stack was created; null outside a stack.</summary>
    public static DateTimeOffset? LastAdditionToStack(StateSnapshot state, ServiceSpec spec) =>
        spec.Labels.TryGetValue(StackLabels.Namespace, out var stack)
            ? state.In(spec.Namespace).Services.Values
                .Where(other => other.Spec.Labels.GetValueOrDefault(StackLabels.Namespace) == stack)
                .Max(other => (DateTimeOffset?)other.Meta.CreatedAt)
            : null;

    private IEnumerable<Service> NeighborsOf(Service service) => LocalVolumesOf(service)
        .SelectMany(name => ServicesByVolume[name]).Concat(paths.NeighborsOf(service))
        .Where(other => !other.Spec.Mode.IsGlobal);

    private static IEnumerable<string> LocalVolumesOf(Service service) =>
        VolumeMounts.Of(service.Spec, service.Id, slot: 1).Where(mount => VolumeMounts.IsLocal(mount.Mount))
            .Select(mount => mount.Name);
}
