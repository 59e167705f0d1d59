using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Decides which copy of a named volume a replica (slot) uses.</summary>
internal sealed class VolumeCopyFinder(StateSnapshot state, VolumeChangeSet changeSet, VolumeSharing sharing)
{
    private ReportedVolumes Reported => field ??= new(state, changeSet, sharing);

    /// <summary>The nodes that have the task's data for one mount. If there are none, it may run anywhere.</summary>
    public VolumeLocation Locate(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        // 1. The replica returns to the copy that it has used before.
        if (changeSet.OfSlot(mount.Name, state.NameOf(task)) is { } previouslyUsed)
            return LocationOf(mount, [previouslyUsed]);

        // 2. The cluster has no record of a volume on other storage, such as NFS. If nodes have one with driver options
        // that the mount does not repeat, the task must run there: any other node would create an empty local volume.
        var copies = changeSet.CopiesOf(mount.Name);
        if (copies.Count == 0 && !VolumeMounts.IsLocal(mount.Mount))
            return Anywhere(mount);
        if (copies.Count == 0 && Reported.WithDriverOptions(mount.Name) is { } withOptions)
            return withOptions;

        // 3. The task joins the bound copy, which has the data, unless each node is to have its own.
        var isOnlyUserInService = !IsSharedByReplicas(task, mount);
        var joinsBoundCopy = isOnlyUserInService || EffectiveValues.Of(state, task, mount.Mount) switch
        {
            { Scope: MountScope.Node, ScopeRow: MountRow.Stated or MountRow.Cluster } => false,
            { ScopeRow: MountRow.LogsOrCache } => sharing.HasSingleReplicaUser(mount.Name),
            _ => true,
        };
        if (joinsBoundCopy && copies.FirstOrDefault(copy => copy.IsBound) is { } bound)
            return LocationOf(mount, [bound]);

        // 4. Each replica starts a copy on whichever node it gets. If the replicas should share one copy but have
        // several already, it takes one of those.
        if (UsesCopyPerNode(task, mount))
            return new(mount.Name, SharesOneCopy(task, mount) ? [.. SeparateCopies(task, mount)] : []);

        // 5. On the volume's first use, the task adopts a Docker volume of that name if a node has one already.
        if (!copies.Any(WasUsed))
            return Reported.ToAdopt(task, mount.Name, policy);

        // 6. The volume has been used, but no copy is bound. A task that expects one copy goes to a node where other
        // replicas or services have data, if any. Any other task may start its own copy.
        var expectsOneCopy = isOnlyUserInService || SharesOneCopy(task, mount);
        return expectsOneCopy ? LocationOf(mount, copies.Where(IsUsedBySlots)) : Anywhere(mount);
    }

    /// <summary>A task without data in the volume should run where the other services that mount it run, or could run.
    /// Otherwise each service would get a separate copy.</summary>
    public IEnumerable<NodeId> NodesToShareWithOtherServices(ServiceTask task, VolumeMount mount)
    {
        if (!VolumeMounts.IsLocal(mount.Mount) || UsesCopyPerNode(task, mount))
            return [];
        var active = changeSet.CopiesOf(mount.Name).Where(copy => copy.IsActive).Select(copy => copy.NodeId).ToArray();
        if (active.Length == 0)
            return state.Service(task.ServiceId) is { } service ? sharing.NodesFor(service, changeSet) : [];
        return IsSharedByReplicas(task, mount) ? [] : active;
    }

    /// <summary>Whether replicas that share a volume name each use their own node's copy. Without a stated scope, they
    /// use one bound copy if any service that mounts the volume needs that.</summary>
    public bool UsesCopyPerNode(ServiceTask task, VolumeMount mount)
    {
        if (!IsSharedByReplicas(task, mount))
            return false;
        if (StatedScopeOf(task, mount) is { } stated)
            return stated == MountScope.Node;
        return !sharing.HasSingleReplicaUser(mount.Name)
            && (!sharing.HasSharingUser(mount) || SeparateCopies(task, mount).Count > 0);
    }

    public static bool IsUsedBySlots(Volume copy) => copy is { IsActive: true, Slots.IsEmpty: false };

    /// <summary>Whether several replicas of the task's service mount this volume name, as opposed to one name per slot.
    /// Uses the current replica count, which may differ from that of the task's revision.</summary>
    private bool IsSharedByReplicas(ServiceTask task, VolumeMount mount) =>
        VolumeMounts.IsSharedByReplicas(state.Service(task.ServiceId)?.Spec ?? state.SpecOf(task), mount.Mount);

    private bool SharesOneCopy(ServiceTask task, VolumeMount mount) =>
        state.Service(task.ServiceId) is { } service && ReplicaSharing.IsShared(state, service, mount.Mount);

    private MountScope? StatedScopeOf(ServiceTask task, VolumeMount mount) =>
        EffectiveValues.Of(state, task, mount.Mount) is { ScopeRow: MountRow.Stated or MountRow.Cluster } values
            ? values.Scope
            : null;

    private List<(NodeId Id, string Hostname)> SeparateCopies(ServiceTask task, VolumeMount mount) =>
        ReplicaSharing.NodesWithSeparateCopies(state, state.SpecOf(task), mount.Name, changeSet.CopiesOf(mount.Name));

    /// <summary>The copy has a replica's data, or was replaced or removed. Global tasks record no slot.</summary>
    private static bool WasUsed(Volume copy) => !copy.IsActive || !copy.Slots.IsEmpty;

    private static VolumeLocation Anywhere(VolumeMount mount) => new(mount.Name, []);

    private VolumeLocation LocationOf(VolumeMount mount, IEnumerable<Volume> copies) =>
        new(mount.Name, [.. copies.Select(copy => (copy.NodeId, copy.Hostname))])
        {
            IsLost = copies.All(copy => state.Node(copy.NodeId) is not { IsReady: true }),
        };
}
