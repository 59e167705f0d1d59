using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Decides which copy of a named volume a replica (slot) uses. A <see cref="Volume"/> is the record of one
/// node's copy, and is active until it is replaced or removed. Either each node has an independent copy, or one copy is
/// bound: all tasks then run on its node, as with a local PersistentVolume.</summary>
internal sealed class VolumeCopyFinder(StateSnapshot state, VolumeChangeSet changeSet)
{
    private readonly VolumeSharing _sharing = new(state);

    private ReportedVolumes Reported => field ??= new(state, changeSet, _sharing);

    /// <summary>The nodes that have the task's data for one mount. If there are none, it may run anywhere.</summary>
    public VolumeLocation Locate(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (changeSet.OfSlot(mount.Name, state.NameOf(task)) is { } previouslyUsed)
            return LocationOf(mount, [previouslyUsed]);
        if (changeSet.CopiesOf(mount.Name).Count == 0)
            return LocateWithoutRecords(task, mount, policy);
        return IsSharedByReplicas(task, mount)
            ? LocateForOneOfManyReplicas(task, mount, policy)
            : LocateForOnlyReplica(task, mount, policy);
    }

    /// <summary>For a task without its own copy: the nodes where the volume's other users run, or could run.</summary>
    public IEnumerable<NodeId> NodesOfOtherUsers(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (!VolumeMounts.IsLocal(mount.Mount) || UsesCopyPerNode(task, mount, policy))
            return [];
        var active = changeSet.CopiesOf(mount.Name).Where(copy => copy.IsActive).Select(copy => copy.NodeId).ToArray();
        if (active.Length == 0)
            return _sharing.NodesFor(mount.Name, changeSet);
        return IsSharedByReplicas(task, mount) ? [] : active;
    }

    /// <summary>Replicas that share a volume name each use their own node's copy. The exception is a volume that a
    /// single-replica service mounts too: without failover, all tasks then use one bound copy.</summary>
    public bool UsesCopyPerNode(ServiceTask task, VolumeMount mount, FailoverPolicy policy) =>
        IsSharedByReplicas(task, mount)
        && (policy != FailoverPolicy.Never || !_sharing.HasSingleReplicaUser(mount.Name));

    public static bool IsUsedBySlots(Volume copy) => copy is { IsActive: true, Slots.IsEmpty: false };

    /// <summary>Whether several replicas of the task's service mount this volume name, as opposed to one name per slot.
    /// Uses the current replica count, which may differ from that of the task's revision.</summary>
    private bool IsSharedByReplicas(ServiceTask task, VolumeMount mount) =>
        VolumeMounts.IsSharedByReplicas(state.Service(task.ServiceId)?.Spec ?? state.SpecOf(task), mount.Mount);

    /// <summary>The cluster has no record of the volume, but nodes may already have one of that name.</summary>
    private VolumeLocation LocateWithoutRecords(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (!VolumeMounts.IsLocal(mount.Mount))
            return Anywhere(mount);
        // A volume with driver options that the mount does not repeat would be created empty on any other node.
        if (Reported.WithDriverOptions(mount.Name) is { } withOptions)
            return withOptions;
        return UsesCopyPerNode(task, mount, policy) ? Anywhere(mount) : Reported.ToAdopt(task, mount.Name, policy);
    }

    /// <summary>Other replicas of the service mount the same name, so this one may start a copy of its own. Without
    /// failover it must first join a bound copy, such as one from before the service was scaled up.</summary>
    private VolumeLocation LocateForOneOfManyReplicas(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (policy == FailoverPolicy.Never && BoundCopyOf(mount) is { } bound)
            return LocationOf(mount, [bound]);
        if (UsesCopyPerNode(task, mount, policy) || WasUsed(mount))
            return Anywhere(mount);
        return Reported.ToAdopt(task, mount.Name, policy);
    }

    /// <summary>No other replica of the service mounts the name, so the task joins the existing data.</summary>
    private VolumeLocation LocateForOnlyReplica(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (BoundCopyOf(mount) is { } bound)
            return LocationOf(mount, [bound]);
        return WasUsed(mount)
            ? LocationOf(mount, changeSet.CopiesOf(mount.Name).Where(IsUsedBySlots))
            : Reported.ToAdopt(task, mount.Name, policy);
    }

    private Volume? BoundCopyOf(VolumeMount mount) =>
        changeSet.CopiesOf(mount.Name).FirstOrDefault(copy => copy.IsBound);

    /// <summary>Some copy has a replica's data, or was replaced or removed. Global tasks record no slot.</summary>
    private bool WasUsed(VolumeMount mount) =>
        changeSet.CopiesOf(mount.Name).Any(copy => !copy.IsActive || !copy.Slots.IsEmpty);

    private static VolumeLocation Anywhere(VolumeMount mount) => new(mount.Name, []);

    private VolumeLocation LocationOf(VolumeMount mount, IEnumerable<Volume> copies) =>
        new(mount.Name, [.. copies.Select(copy => (copy.NodeId, copy.Hostname))])
        {
            IsLost = copies.All(copy => state.Node(copy.NodeId) is not { IsReady: true }),
        };
}
