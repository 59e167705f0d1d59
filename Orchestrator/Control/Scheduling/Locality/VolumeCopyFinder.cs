using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Decides which copy of a named volume a replica (slot) uses. A <see cref="Volume"/> is one node's copy, and
/// is active until it is replaced or removed. Either each node has an independent copy, or one copy is bound: all
/// tasks then run on its node, as with a local PersistentVolume.</summary>
internal sealed class VolumeCopyFinder(StateSnapshot state, VolumeChangeSet changeSet)
{
    private VolumeSharing Sharing => field ??= new(state);

    private ILookup<string, Node> NodesByDockerVolume => field ??= NodesByVolume(isLocal: true);

    private ILookup<string, Node> NodesByDriverVolume => field ??= NodesByVolume(isLocal: false);

    /// <summary>The nodes that have the task's data for one mount. If there are none, it may run anywhere.</summary>
    public VolumeLocation Locate(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (changeSet.OfSlot(mount.Name, state.NameOf(task)) is { } previouslyUsed)
            return LocationOfCopies(mount, [previouslyUsed]);
        var copies = changeSet.CopiesOf(mount.Name);
        // A volume with driver options that the mount does not repeat would be created empty on any other node.
        if (copies.Count == 0 && VolumeMounts.IsLocal(mount.Mount) && NodesByDriverVolume.Contains(mount.Name))
            return new(
                mount.Name, [.. NodesByDriverVolume[mount.Name].Select(node => (node.Id, node.Description.Hostname))]);
        var ignoresBoundCopy = policy != FailoverPolicy.Never && IsSharedByReplicas(task, mount);
        if (!ignoresBoundCopy && copies.FirstOrDefault(copy => copy.IsBound) is { } bound)
            return LocationOfCopies(mount, [bound]);
        if (UsesCopyPerNode(task, mount, policy) || (copies.Count == 0 && !VolumeMounts.IsLocal(mount.Mount)))
            return NoDataYet(mount);
        var wasNeverUsed = copies.All(copy => copy.IsActive && copy.Slots.IsEmpty);
        if (wasNeverUsed)
            return LocationOfUntrackedVolume(task, mount, policy);
        // The volume has been used, but no copy is bound. Only replicas that share its name may start another copy.
        return IsSharedByReplicas(task, mount)
            ? NoDataYet(mount)
            : LocationOfCopies(mount, copies.Where(IsUsedBySlots));
    }

    /// <summary>For a task without its own copy: the nodes where the volume's other users run, or could run.</summary>
    public IEnumerable<NodeId> NodesOfOtherUsers(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (!VolumeMounts.IsLocal(mount.Mount) || UsesCopyPerNode(task, mount, policy))
            return [];
        var active = changeSet.CopiesOf(mount.Name).Where(copy => copy.IsActive).Select(copy => copy.NodeId).ToArray();
        if (active.Length == 0)
            return Sharing.NodesFor(mount.Name, changeSet);
        return IsSharedByReplicas(task, mount) ? [] : active;
    }

    /// <summary>Replicas that share a volume name each use their own node's copy. The exception is a volume that a
    /// single-replica service mounts too: without failover, all tasks then use one bound copy.</summary>
    public bool UsesCopyPerNode(ServiceTask task, VolumeMount mount, FailoverPolicy policy) =>
        IsSharedByReplicas(task, mount)
        && (policy != FailoverPolicy.Never || !Sharing.HasSingleReplicaUser(mount.Name));

    public static bool IsUsedBySlots(Volume copy) => copy is { IsActive: true, Slots.IsEmpty: false };

    /// <summary>Whether several replicas of the task's service mount this volume name, as opposed to one name per slot.
    /// Uses the current replica count, which may differ from that of the task's revision.</summary>
    private bool IsSharedByReplicas(ServiceTask task, VolumeMount mount) =>
        VolumeMounts.IsSharedByReplicas(state.Service(task.ServiceId)?.Spec ?? state.SpecOf(task), mount.Mount);

    private ILookup<string, Node> NodesByVolume(bool isLocal) => (
        from node in state.Nodes.Values
        from volume in node.Description.Volumes?.Volumes ?? []
        where volume.IsLocal == isLocal
        select (volume.Name, Node: node)).ToLookup(pair => pair.Name, pair => pair.Node, StringComparer.Ordinal);

    private VolumeLocation NoDataYet(VolumeMount mount) => LocationOfCopies(mount, []);

    private VolumeLocation LocationOfCopies(VolumeMount mount, IEnumerable<Volume> copies) =>
        new(mount.Name, [.. copies.Select(copy => (copy.NodeId, copy.Hostname))])
        {
            IsLost = copies.All(copy => state.Node(copy.NodeId) is not { IsReady: true }),
        };

    /// <summary>Adopts a Docker volume that was created by hand, by Swarm mode or by an earlier version. If several
    /// nodes have one, it is ambiguous which has the data, so the task waits unless it may always fail over.</summary>
    private VolumeLocation LocationOfUntrackedVolume(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (policy != FailoverPolicy.Always && UnknownCopyOf(mount.Name) is ({ } host, { } copy))
            return NoDataYet(mount) with { Nodes = [(host.Id, host.Description.Hostname)], UnknownCopy = copy };
        var nodes = NodesByDockerVolume[mount.Name]
            .Where(node => NodeEligibility.Allows(node, state.SpecOf(task)) && !HasGlobalServiceCopy(node, mount.Name));
        var found = new VolumeLocation(mount.Name, [.. nodes.Select(node => (node.Id, node.Description.Hostname))]);
        return found with { IsAmbiguous = found.Nodes.Length > 1 && policy != FailoverPolicy.Always };
    }

    /// <summary>A copy that an earlier cluster restored or moved. It may be newer than the plain name's data.</summary>
    private (Node? Node, string? EngineName) UnknownCopyOf(string name) => (
        from node in state.Nodes.Values
        where node.IsReady
        from found in node.Description.Volumes?.Volumes ?? []
        where found.IsLocal && found.Name != name && found.Name.StartsWith(name, StringComparison.Ordinal)
        where found.CopyOf == name && changeSet.CopiesOf(name).Count == 0
        select (node, found.Name)).FirstOrDefault();

    /// <summary>The node's Docker volume is the copy of a global service, so a replica must not adopt it.</summary>
    private bool HasGlobalServiceCopy(Node node, string name) => Sharing.HasGlobalUser(name)
        && node.Description.Volumes!.Find(name)!.Id == changeSet.ActiveOn(name, node.Id)?.Id;
}
