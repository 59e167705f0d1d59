using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Tracks which services mount the same volumes, so that a first placement suits all of them.</summary>
internal sealed class VolumeSharing(StateSnapshot state)
{
    private ILookup<string, Service> ServicesByVolume => field ??= (
        from service in state.Services.Values
        from name in LocalVolumesOf(service)
        select (Name: name, Service: service)).ToLookup(use => use.Name, use => use.Service, StringComparer.Ordinal);

    /// <summary>A service with one replica mounts the volume, so the volume must exist on only one node.</summary>
    public bool HasSingleReplicaUser(string name) => ServicesByVolume[name]
        .Any(service => !service.Spec.Mode.IsGlobal && AutoscaleOptions.MaxConcurrency(service.Spec) == 1);

    /// <summary>The replicas of a service share one copy by default, so its other users must not split it.</summary>
    public bool HasSharingUser(VolumeMount volume) =>
        ServicesByVolume[volume.Name].Any(service => ReplicaSharing.IsDefault(state, service, volume.Mount));

    public bool HasGlobalUser(string name) => ServicesByVolume[name].Any(service => service.Spec.Mode.IsGlobal);

    /// <summary>The nodes that suit all services linked to this volume by shared volumes; empty for any node.</summary>
    /// <param name="changeSet">the volumes, including those that the current scheduling decision has placed</param>
    public IEnumerable<NodeId> NodesFor(string name, VolumeChangeSet changeSet)
    {
        var names = new List<string> { name };
        var services = new Dictionary<ServiceId, ServiceSpec>();
        for (var at = 0; at < names.Count; at++) // a breadth-first search over volumes and their non-global services
            foreach (var service in ServicesByVolume[names[at]])
                if (!service.Spec.Mode.IsGlobal && services.TryAdd(service.Id, service.Spec))
                    names.AddRange([.. LocalVolumesOf(service).Except(names)]);
        if (services.Count < 2)
            return [];
        // A bound volume, like a local PersistentVolume, already ties all these services to its node.
        if (names.SelectMany(changeSet.CopiesOf).FirstOrDefault(copy => copy.IsBound) is { } bound)
            return [bound.NodeId];
        return state.Nodes.Values.Where(node => services.Values.All(spec => NodeEligibility.Allows(node, spec)))
            .Select(node => node.Id);
    }

    /// <summary>When the newest service of the same stack was created; null outside a stack.</summary>
    public static DateTimeOffset? LastAdditionToStack(StateSnapshot state, ServiceSpec spec) =>
        spec.Labels.TryGetValue(StackLabels.Namespace, out var stack)
            ? state.In(spec.Namespace).Services.Values
                .Where(other => other.Spec.Labels.GetValueOrDefault(StackLabels.Namespace) == stack)
                .Max(other => (DateTimeOffset?)other.Meta.CreatedAt)
            : null;

    private static IEnumerable<string> LocalVolumesOf(Service service) =>
        VolumeMounts.Of(service.Spec, service.Id, slot: 1).Where(mount => VolumeMounts.IsLocal(mount.Mount))
            .Select(mount => mount.Name);
}
