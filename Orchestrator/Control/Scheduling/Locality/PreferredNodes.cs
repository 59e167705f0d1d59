using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Chooses the nodes that a task tries first because of local data, although it may run elsewhere. The first
/// rule that applies decides. A slot is a replica, such as <c>db.1</c>. A dependent is a service that shares the task's
/// network or volumes, and so must run on its node.</summary>
internal sealed class PreferredNodes(
    StateSnapshot state, SlotHistory history, DependentData dependents, UntrackedSharing untrackedVolumes)
{
    /// <param name="ownVolumes">the volumes that have the task's data, but that it does not require</param>
    /// <param name="fallback">used if no rule finds a node, or if the nodes found keep rejecting the task</param>
    public ImmutableArray<NodeId> Of(ServiceTask task, List<VolumeLocation> ownVolumes, List<NodeId> fallback)
    {
        // 1. A pending dependent has its volume on these nodes, and cannot start until this task runs there.
        if (dependents.WaitingNodes(task.ServiceId).Any())
            return [.. dependents.WaitingNodes(task.ServiceId)];
        // 2. Rebalancing has evicted the slot's last task in order to move it, so nothing may draw it back.
        if (history.WasRebalanced(task))
            return [];
        var nodes = NodesWithData(task, ownVolumes).Where(id => !history.IsRejectedOn(id, task)).ToImmutableArray();
        return nodes.IsEmpty ? [.. fallback] : nodes;
    }

    private IEnumerable<NodeId> NodesWithData(ServiceTask task, List<VolumeLocation> ownVolumes)
    {
        // 3. The task's own volumes.
        if (ownVolumes.Count > 0)
            return ownVolumes.SelectMany(volume => volume.Nodes).Select(node => node.Id);
        // 4. The host paths of a dependent.
        if (dependents.NodesOfPaths(task.ServiceId).Any())
            return dependents.NodesOfPaths(task.ServiceId);
        // 5. Other services that use the same tmpfs or o=bind volume. The cluster stores no records of such volumes.
        // Data that the task may have left on its last node matters more than these services' present node.
        if (!CanReturnToData(task) && untrackedVolumes.NodesOfOtherUsers(task).Any())
            return untrackedVolumes.NodesOfOtherUsers(task);
        // 6. The slot's last node.
        return history.LastNodeOf(task) is { } lastNode && PrefersLastNode(task) ? [lastNode] : [];
    }

    private bool CanReturnToData(ServiceTask task) => history.LastTaskOf(task) is { } last && LocalData.Has(state, last)
        && !VolumeLocator.IsUnusable(state, last.NodeId!.Value, task);

    /// <summary>Whether the task may have left data there, as in a bind mount, or a dependent has a volume.</summary>
    private bool PrefersLastNode(ServiceTask task)
    {
        var spec = state.SpecOf(task);
        if (!Dependencies.Of(spec).IsEmpty)
            return false; // the task is itself a dependent, and follows the service that it depends on
        return spec.Template.AllMounts().Any(VolumeMounts.MayContainUntrackedData)
            || dependents.HasVolume(task.ServiceId);
    }
}
