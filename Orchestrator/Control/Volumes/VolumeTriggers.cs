namespace Orchestrator.Control.Volumes;

/// <summary>Finds the IDs of the nodes that <see cref="VolumeController"/> must reconcile after a state change. A
/// change without keys is a full resync, in which any object may have changed.</summary>
internal static class VolumeTriggers
{
    public static IEnumerable<string> NodesOf(StateChange change, StateSnapshot before) =>
        NodesWithVolumeRecords(change).Concat(NodesToRecover(change, before)).Concat(RejoinedNodes(change))
            .Concat(NodesThatAwaitReports(change, before)).Distinct();

    /// <summary>A missing copy is given up only after the other nodes' reports are merged.</summary>
    private static IEnumerable<string> NodesThatAwaitReports(StateChange change, StateSnapshot before) =>
        change.Keys?.Any(key => key.Table switch
        {
            Table.Nodes => PendingReports.IsReportPending(before.Node(new(key.Key))),
            Table.Volumes => change.Snapshot.Volumes.GetValueOrDefault(key.Key) is { Owner: not null } copy
                && VolumeRecovery.AppliesTo(change.Snapshot.Node(copy.NodeId)),
            _ => false,
        }) == true
            ? change.Snapshot.VolumesByNode.Keys
            : [];

    private static IEnumerable<string> NodesWithVolumeRecords(StateChange change)
    {
        var state = change.Snapshot;
        if (state.Volumes.IsEmpty)
            return [];
        if (change.Keys is not { } keys)
            return state.VolumesByNode.Keys;
        var changed = keys.Select(key => key.Table switch
        {
            Table.Nodes => key.Key,
            Table.Volumes => state.Volumes.GetValueOrDefault(key.Key)?.NodeId.Value,
            _ => null,
        }).OfType<string>();
        // A move, backup or restore may have ended without releasing its locks.
        if (keys.Any(key => key.Table is Table.VolumeMoves or Table.BackupRuns))
            changed = changed.Concat(state.Volumes.Values.Where(volume => VolumeLocks.IsAbandoned(state, volume))
                .Select(volume => volume.NodeId.Value));
        // The changed node may now have the disk of a node that is down or removed, so those nodes are checked too.
        return keys.Any(key => key.Table == Table.Nodes)
            ? changed.Concat(state.VolumesByNode.Keys.Where(id => state.Node(new(id)) is not { IsDown: false }))
            : changed;
    }

    /// <summary>Finds nodes that may report volumes that are missing from a restored cluster state.</summary>
    private static IEnumerable<string> NodesToRecover(StateChange change, StateSnapshot before)
    {
        var state = change.Snapshot;
        // All nodes are checked when a namespace changes, because the restored state may have lacked it. They are
        // also checked after a node's first report, because that report may supersede a copy on another node.
        if (change.Keys is not { } keys || keys.Any(key => key.Table == Table.Namespaces || IsFirstReport(key)))
            return state.Nodes.Keys.Where(MayRecover);
        return keys.Where(key => key.Table == Table.Nodes).Select(key => key.Key).Where(MayRecover);

        bool MayRecover(string node) => VolumeRecovery.AppliesTo(state.Node(new(node)));

        bool IsFirstReport(ChangedKey key) => key.Table == Table.Nodes
            && VolumeRecovery.HasReportedVolumes(state.Node(new(key.Key)))
            && !VolumeRecovery.HasReportedVolumes(before.Node(new(key.Key)));
    }

    /// <summary>Finds hosts that rejoined with a new ID. Their old node may be marked down before or after.</summary>
    private static IEnumerable<string> RejoinedNodes(StateChange change) =>
        change.Snapshot is { Placements.IsEmpty: true, Volumes.IsEmpty: true } // no path is bound
        || change.Keys?.Any(key => key.Table == Table.Nodes) == false
            ? []
            : change.Snapshot.Nodes.Values.Where(node => node.Description.Volumes is { FormerNodeIds.IsEmpty: false })
                .Select(node => node.Key);
}
