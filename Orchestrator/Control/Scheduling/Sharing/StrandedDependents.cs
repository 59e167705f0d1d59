using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Sharing;

/// <summary>Finds pending tasks that need two things on one node: their own volume, and a task of the service whose
/// network or volumes they share (the source). A drain or an outage can separate the two. Pure.</summary>
internal static class StrandedDependents
{
    /// <summary>For each source service, the schedulable nodes on which such a task waits for it.</summary>
    public static ILookup<ServiceId, NodeId> NodesBySource(StateSnapshot state) => (
        from service in state.Services.Values
        where state.HasMounts(service.Spec)
        from source in SharedTasks.SourcesOf(service, state)
        from task in state.TasksOf(service.Id).Values.Where(state.IsUnscheduled)
        from node in DataNodesOf(state, task)
        where state.Node(node) is { IsSchedulable: true }
        where !state.TasksOf(source).Values.Any(other => other.NodeId == node && SharedTasks.IsActive(other))
        select (source, node)).Distinct().ToLookup(pair => pair.source, pair => pair.node);

    private static IEnumerable<NodeId> DataNodesOf(StateSnapshot state, ServiceTask task) =>
        from mount in VolumeMounts.Of(state, task)
        where VolumeFailover.Of(state, task, mount) == FailoverPolicy.Never
        from copy in CurrentCopies.Of(state, mount.Name)
        where copy.Slots.Contains(state.NameOf(task))
        select copy.NodeId;
}
