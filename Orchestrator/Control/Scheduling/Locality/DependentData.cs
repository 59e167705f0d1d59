using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Finds the data that ties a service to a node indirectly. A dependent is a service that shares the network
/// or volumes of another one, its source. Both must run on one node, so the source follows that data.</summary>
internal sealed class DependentData(StateSnapshot state, PathLocator paths)
{
    private HashSet<ServiceId> SourcesWithVolumes => field ??= state.Services.Values
        .Where(dependent => dependent.Spec.Template.AllMounts().Any(VolumeMounts.IsLocal)
            || KeptVolumes.Of(state, dependent.Spec).Any())
        .SelectMany(dependent => SharedTasks.SourcesOf(dependent, state)).ToHashSet();

    private ILookup<ServiceId, Service> WithMountsBySource => field ??= (
        from dependent in state.Services.Values
        where dependent.Spec.Template.HasMounts()
        from source in SharedTasks.SourcesOf(dependent, state)
        select (source, dependent)).ToLookup(pair => pair.source, pair => pair.dependent);

    private ILookup<ServiceId, NodeId> WaitingNodesBySource => field ??= StrandedDependents.NodesBySource(state);

    /// <summary>Whether a dependent of the service mounts a local volume.</summary>
    public bool HasVolume(ServiceId source) => !state.Volumes.IsEmpty && SourcesWithVolumes.Contains(source);

    /// <summary>The nodes to which the service's dependents are bound by their host paths.</summary>
    public IEnumerable<NodeId> NodesOfPaths(ServiceId source) => WithMountsBySource[source].SelectMany(paths.NodesOf);

    /// <summary>The nodes that have the volume of a pending dependent, but no task of the service.</summary>
    public IEnumerable<NodeId> WaitingNodes(ServiceId source) => HasVolume(source) ? WaitingNodesBySource[source] : [];
}
