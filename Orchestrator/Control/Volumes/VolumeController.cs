using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>Reconciles a node's stored volume records with the volumes that the node reports. The keys are node IDs.
/// A record describes one node's copy of a volume. A copy is active while tasks may mount it, and stale once replaced.
/// A copy that is being deleted has a removal ID, under which its node reports the result. A tombstone only records a
/// past deletion. A backup, restore or move locks a copy, and this controller unlocks it once that has ended.</summary>
public sealed class VolumeController : IController
{
    public string Name => "volumes";

    public TableSet Watches { get; } =
        new(Table.Nodes, Table.Volumes, Table.VolumeMoves, Table.BackupRuns, Table.Namespaces);

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before) =>
        VolumeTriggers.NodesOf(change, before);

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        var (state, changeSet) = (context.State, new VolumeChangeSet(context.State, context.Now));
        var node = state.Node(new NodeId(key));
        if (VolumeRecovery.AppliesTo(node)
            && new VolumeRecovery(state, node!, context.Now).Decide() is { IsEmpty: false } recovered)
            return new ControllerDecision([Transaction.Of([.. recovered])], null);
        foreach (var volume in state.VolumesOn(new NodeId(key)))
            if (changeSet.CopiesOf(volume.Name).Any(copy => copy.Key == volume.Key)) // it may have followed another
                Reconcile(state, changeSet, volume, node);
        Change[] changes =
        [
            .. changeSet.Changes.UnionBy(
                PathProgress.AfterRejoin(state, node, context.Now), change => (change.Table, change.Key)),
        ];
        return new ControllerDecision(changes.Length > 0 ? [Transaction.Of([.. changes])] : [], null);
    }

    /// <param name="node">null if it was removed</param>
    private static void Reconcile(StateSnapshot state, VolumeChangeSet changeSet, Volume volume, Node? node)
    {
        if (volume.IsTombstone)
            Tombstones.DeleteIfObsolete(changeSet, volume, node);
        else if (!VolumeLocks.IsAbandoned(state, volume)) // unlocked, or locked by an operation that still runs
            ReconcileWithNode(state, changeSet, volume, node);
        else if (volume.Lock?.Table == Table.VolumeMoves)
            VolumeLocks.ReleaseAndKeep(changeSet, volume); // even a partial copy may be all that is left of the data
        else
            VolumeLocks.Release(changeSet, volume);
    }

    /// <summary>Updates or deletes one record. Checks for a rejoined host first, as it still has the data.</summary>
    private static void ReconcileWithNode(StateSnapshot state, VolumeChangeSet changeSet, Volume volume, Node? node)
    {
        var isNodeLost = node is null or { IsDown: true };
        if (isNodeLost && volume.Lock?.Table == Table.BackupRuns)
            return; // a volume restore is about to replace the copy, or may have to roll back to it
        if (isNodeLost && FindRejoinedNode(state, changeSet, volume) is { } rejoined)
        {
            // The node ID is part of the key, so a new record (version 0) replaces the old one.
            changeSet.Delete(volume);
            var moved = volume with { Meta = volume.Meta with { Version = 0 }, NodeId = rejoined.Id };
            changeSet.PutKeepingGeneration(moved); // the data is the same, so it must not rank as a newer copy
            if (volume.IsActive)
                NestedPaths.Follow(state, changeSet, volume, moved);
        }
        else if (WasDeletedThroughDocker(state, changeSet, volume))
            changeSet.Delete(volume);
        else if (IsLostAndDispensable(state, volume, changeSet.Now))
            changeSet.Put(volume.AsStale() with
            {
                Warning = $"volume {volume.DisplayName} is missing on node {volume.Hostname}, so its replica starts "
                    + "without it",
            });
        else if (node is not null)
            ApplyReport(changeSet, volume, node);
        // The node was removed. A record that a task needs is kept, so that the task waits instead of starting empty.
        else if (!volume.IsActive || volume is { IsPerNode: true, Slots.IsEmpty: true }) // no replica (slot) uses it
            changeSet.Delete(volume);
    }

    /// <summary>Only a cache continues without a kept image volume that was deleted. In a restored state, it
    /// may have been deleted because it has moved.</summary>
    private static bool IsLostAndDispensable(StateSnapshot state, Volume volume, DateTimeOffset now) =>
        volume is { IsActive: true, Lock: null, Owner: not null }
        && state.Node(volume.NodeId) is { IsReady: true } node && !PendingReports.IsReportPending(node)
        && new VolumeUsers(state).IsAbsent(volume)
        && KeptVolumes.KeeperOf(state, volume) is not null && KeptVolumes.IsCache(state, volume)
        && !new PendingReports(state, now).MayAddCopyOf(volume.Name);

    /// <summary>Whether a stale copy was deleted through Docker, while an intact active copy exists. Otherwise
    /// the record is kept: it shows that the volume was replaced, and the disk might merely be unmounted.</summary>
    private static bool WasDeletedThroughDocker(StateSnapshot state, VolumeChangeSet changeSet, Volume volume)
    {
        if (volume is not { IsStale: true, Lock: null, RemovalId.Length: 0 }
            || state.Node(volume.NodeId) is not { IsReady: true } node || PendingReports.IsReportPending(node))
            return false;
        var users = new VolumeUsers(state);
        return users.IsAbsent(volume)
            && changeSet.CopiesOf(volume.Name).Any(copy => copy.IsActive && copy.IsCreated && !users.IsMissing(copy));
    }

    private static void ApplyReport(VolumeChangeSet changeSet, Volume volume, Node node)
    {
        var inventory = node.Description.Volumes;
        var found = volume.IsFolder ? null : inventory?.Find(volume.EngineName);
        var isLabelled = volume.IsLabelled || found?.Id == volume.Id; // the Docker volume has the record's ID as label
        // An existing volume with a non-local driver is not tied to this node, so it needs no record.
        if (found is { IsLocal: false } && !volume.IsLabelled && volume.IsActive)
            changeSet.Delete(volume);
        else if (inventory?.Removals.FirstOrDefault(removal => removal.RemovalId == volume.RemovalId) is { } result)
            ApplyRemovalResult(changeSet, volume, result);
        else if (volume.IsUnlisted && found?.Id == volume.Id)
            changeSet.Put(volume with { IsLabelled = true, IsUnlisted = false });
        else if (isLabelled != volume.IsLabelled || volume.Hostname != node.Description.Hostname)
            changeSet.Put(volume with { IsLabelled = isLabelled, Hostname = node.Description.Hostname });
    }

    private static void ApplyRemovalResult(VolumeChangeSet changeSet, Volume volume, VolumeRemovalResult result)
    {
        if (result.Error.Length == 0)
            changeSet.Delete(volume);
        else
            changeSet.Put(volume with
            {
                RemovalId = "",
                Warning = $"volume {volume.DisplayName} was not removed from node {volume.Hostname}: {result.Error}",
                IsStale = volume.IsStale || changeSet.CopiesOf(volume.Name).Any(other => Replaces(other, volume)),
            });
    }

    /// <summary>Whether tasks began to use the other copy while the removal was pending: it is on the same node, or
    /// both are copies for the whole cluster instead of one node, or it serves one of the same replicas.</summary>
    private static bool Replaces(Volume other, Volume removed) => other.IsActive
        && (other.NodeId == removed.NodeId || (!other.IsPerNode && !removed.IsPerNode)
            || other.Slots.Intersect(removed.Slots).Any());

    /// <summary>Finds the volume's host under the new node ID that it got by rejoining or restoring a backup.</summary>
    private static Node? FindRejoinedNode(StateSnapshot state, VolumeChangeSet changeSet, Volume volume) =>
        state.Nodes.Values.FirstOrDefault(node => node.IsReady && node.Description.Hostname == volume.Hostname
            && node.Description.Volumes?.Find(volume.EngineName)?.Id == volume.Id
            && !changeSet.CopiesOf(volume.Name).Any(copy => copy.NodeId == node.Id && CannotShareNode(copy, volume)));

    private static bool CannotShareNode(Volume copy, Volume other) =>
        copy.EngineName == other.EngineName || (copy.IsActive && other.IsActive);
}
