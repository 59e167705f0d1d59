using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Searches the Docker volumes that the nodes report, for data that no replica of this cluster has used yet.
/// Such a volume was created by hand, by Swarm mode, by an earlier version or by an earlier cluster.</summary>
internal sealed class ReportedVolumes(StateSnapshot state, VolumeChangeSet changeSet, VolumeSharing sharing)
{
    private ILookup<string, Node> NodesByLocalVolume => field ??= NodesByVolume(isLocal: true);

    private ILookup<string, Node> NodesByOtherVolume => field ??= NodesByVolume(isLocal: false);

    /// <summary>The nodes on which a volume of this name is not on the local disk, such as NFS; null if none.</summary>
    public VolumeLocation? WithDriverOptions(string name) =>
        NodesByOtherVolume.Contains(name) ? VolumeLocation.On(name, NodesByOtherVolume[name]) : null;

    /// <summary>The nodes whose local volume the task may adopt. If it is unclear which volume has the data, the task
    /// waits for the user to choose one, unless it may always fail over.</summary>
    public VolumeLocation ToAdopt(ServiceTask task, string name, FailoverPolicy policy)
    {
        var needsItsData = policy != FailoverPolicy.Always;
        if (needsItsData && CopyOfEarlierCluster(name) is { } unknown)
            return unknown;
        var found = VolumeLocation.On(name, NodesByLocalVolume[name]
            .Where(node => NodeEligibility.Allows(node, state.SpecOf(task)) && !HasGlobalServiceCopy(node, name)));
        return found with { IsAmbiguous = needsItsData && found.Nodes.Length > 1 };
    }

    /// <summary>A restore or a move may store the volume <c>data</c> in a Docker volume such as <c>data-1f2e3d4c</c>.
    /// Without any record, an earlier cluster has left it, and it may be newer than <c>data</c> itself.</summary>
    private VolumeLocation? CopyOfEarlierCluster(string name) => (
        from node in state.Nodes.Values
        where node.IsReady
        from found in node.Description.Volumes?.Volumes ?? []
        where found.IsLocal && found.Name != name && found.Name.StartsWith(name, StringComparison.Ordinal)
        where found.CopyOf == name && changeSet.CopiesOf(name).Count == 0 && !FreshCopyIds.IsUnused(state, found)
        select VolumeLocation.On(name, [node]) with { UnknownCopy = found.Name }).FirstOrDefault();

    /// <summary>The node's Docker volume is the copy of a global service, so a replica must not adopt it.</summary>
    private bool HasGlobalServiceCopy(Node node, string name) => sharing.HasGlobalUser(name)
        && node.Description.Volumes!.Find(name)!.Id == changeSet.ActiveOn(name, node.Id)?.Id;

    private ILookup<string, Node> NodesByVolume(bool isLocal) => (
        from node in state.Nodes.Values
        from volume in node.Description.Volumes?.Volumes ?? []
        where volume.IsLocal == isLocal
        select (volume.Name, Node: node)).ToLookup(pair => pair.Name, pair => pair.Node, StringComparer.Ordinal);
}
