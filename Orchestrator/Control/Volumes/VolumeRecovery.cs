using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>Repairs the volume table after the cluster state was restored from a backup, by merging the volume copies
/// that one node reports into the stored records. Pure; single use.</summary>
/// <remarks>A volume has either one bound copy, which all its tasks mount, or per-node copies, which each serve the
/// replicas in their <c>Slots</c>. Tasks mount only active copies. A move, restore or failover activates a successor
/// and marks the old copy as stale. The node keeps this state in an identity file, with the time of the last change:
/// the generation. The highest generation wins, so nodes may reconnect in any order.
/// A copy's <c>Id</c> is fixed. Its location (node ID and Docker volume name) changes if its host rejoins.</remarks>
internal sealed class VolumeRecovery(StateSnapshot state, Node node, DateTimeOffset now)
{
    private readonly VolumeChangeSet _table = new(state, now);
    private readonly SortedDictionary<string, Change> _evictions = new(StringComparer.Ordinal);

    public static bool AppliesTo(Node? node) => node is { IsDown: false, Description.Volumes: { } inventory }
        && inventory.Volumes.Any(volume => volume.Identity is not null);

    public static bool HasReportedVolumes(Node? node) =>
        node is { IsDown: false, Description.Volumes: { IsFromBackup: false, Volumes.IsEmpty: false } };

    public ImmutableArray<Change> Decide()
    {
        // Active copies come first, because MergeStale activates a stale copy if the volume has no complete one yet.
        var reported = node.Description.Volumes!.Volumes
            .Where(volume => volume is { IsLocal: true, Identity: { } identity } && HasNamespace(identity.Name))
            .OrderBy(volume => volume.Identity!.IsStale).ThenByDescending(volume => volume.Identity!.Generation);
        foreach (var volume in reported)
        {
            var copy = ReportedCopy(node, volume, volume.Identity!);
            if (MayBeFromRecoveryDrill(volume.Identity!))
                copy = copy with { IsStale = true, Slots = [] };
            else if (volume.Identity!.Successor is { } successor && !IsBeingRemoved(copy))
                MergeSuccessor(successor.ToIdentity(copy.Name));
            Merge(copy);
        }
        return [.. _table.Changes, .. _evictions.Values];
    }

    /// <summary>A disaster recovery drill restores the backup into another cluster, under a restore ID that is unknown
    /// here. A copy that was written there has an untrustworthy generation, so only a user may activate it.</summary>
    private bool MayBeFromRecoveryDrill(VolumeIdentity identity) => identity.RestoreId is { } restoreId
        && !state.Cluster!.Restores.Any(known => known.Id == restoreId) && !WasClusterMemberAt(identity.Generation);

    private bool WasClusterMemberAt(long unixMilliseconds) =>
        node.Description.Volumes!.FormerNodeIds.Select(id => state.Nodes.GetValueOrDefault(id)).Append(node)
            .Any(host => host?.Meta.CreatedAt.ToUnixTimeMilliseconds() <= unixMilliseconds);

    private bool HasNamespace(string name) => EngineNames.NamespaceOf(name) is not { Length: > 0 } ns
        || state.All(StoredKinds.Namespaces).ContainsKey(ns);

    private Volume ReportedCopy(Node host, EngineVolume dockerVolume, VolumeIdentity identity) =>
        _table.New(identity.Name, host, idSeed: "") with
        {
            Id = identity.Id, EngineName = dockerVolume.Name, StoredDataId = identity.StoredDataId, // lineage ID
            Slots = identity.Slots, StoredGeneration = identity.Generation, IsStale = identity.IsStale,
            IsPerNode = identity.IsPerNode, IsIncomplete = identity.IsIncomplete, IsCreated = true,
            IsLabelled = dockerVolume.Id == identity.Id, // the Docker volume has a label with the copy's ID
        };

    private bool IsBeingRemoved(Volume copy) =>
        _table.CopiesOf(copy.Name).Any(stored => SameLocation(stored, copy) && stored.RemovalId.Length > 0);

    /// <summary>Merges the successor that a stale copy names. If the cluster state was lost just after the cutover of a
    /// move or restore, the successor's own node may not have updated its identity file yet.</summary>
    private void MergeSuccessor(VolumeIdentity successor)
    {
        foreach (var host in state.Nodes.Values.Where(HasReportedVolumes))
            foreach (var volume in host.Description.Volumes!.Volumes)
                if (volume.IsLocal && volume.Id == successor.Id
                    && (volume.Identity?.Generation ?? 0) < successor.Generation)
                    Merge(ReportedCopy(host, volume, successor));
    }

    private void Merge(Volume copy)
    {
        if (Tombstones.NewerThan(_table, copy) is { } tombstone)
            MergeRemoved(copy, tombstone);
        else if (copy.IsStale)
            MergeStale(copy);
        else
            MergeActive(copy);
    }

    /// <summary>The volume was deleted while this copy was missing from the table. Requests its deletion too.</summary>
    private void MergeRemoved(Volume copy, Volume tombstone)
    {
        var existing = _table.CopiesOf(copy.Name).FirstOrDefault(stored => SameLocation(stored, copy));
        if (existing?.Generation > tombstone.Generation)
            return; // the name was used again after the removal
        // Keep a pending removal unless it is older than the copy, in which case the node would reject it.
        if (existing is { RemovalId.Length: > 0 } && existing.Generation >= copy.Generation)
            return;
        var requestId = $"{tombstone.RemovalId}/{copy.Id}"; // unique for this removal and copy
        _table.PutKeepingGeneration(
            copy with { Meta = existing?.Meta ?? copy.Meta, IsStale = true, Slots = [], RemovalId = requestId });
    }

    /// <summary>Adds a stale copy. If all other copies are incomplete (half written by a move or restore), tasks would
    /// start with an empty volume. The copy is then stored as active with the lowest generation, until its successor is
    /// reported. Its node rejects mounts in the meantime (<see cref="VolumeReference.IsSuperseded"/>).</summary>
    private void MergeStale(Volume copy)
    {
        var storedCopies = _table.CopiesOf(copy.Name);
        if (storedCopies.Any(stored => SameIdOrLocation(stored, copy)))
            return;
        var isOnlyCompleteCopy = !copy.IsIncomplete && storedCopies.All(stored => stored.IsIncomplete);
        _table.PutKeepingGeneration(isOnlyCompleteCopy ? copy with { IsStale = false, StoredGeneration = 1 } : copy);
    }

    /// <summary>Activates the copy in place of the records that conflict with it, unless they are newer.</summary>
    private void MergeActive(Volume copy)
    {
        var conflicting = _table.CopiesOf(copy.Name)
            .Where(stored => SameIdOrLocation(stored, copy) || ConflictsWith(stored, copy)).ToArray();
        var isTableNewer = conflicting.Any(stored => stored.Generation >= copy.Generation || IsRemovalOf(stored, copy));
        var hasActiveCopy = Array.Exists(conflicting, stored => stored.IsActive);
        if (isTableNewer || (!hasActiveCopy && WasResetAfter(copy)))
            return;
        var existing = Array.Find(conflicting, stored => SameLocation(stored, copy));
        var inheritedSlots = conflicting.SelectMany(stored => Supersede(stored, copy)).ToArray();
        _table.PutKeepingGeneration(copy with
        {
            Meta = existing?.Meta ?? copy.Meta,
            Lock = existing?.Lock,
            Slots = [.. copy.Slots.Union(inheritedSlots)],
            Warning = conflicting.Length == 0
                ? ""
                : $"volume {copy.DisplayName} now uses Docker volume {copy.EngineName} on "
                    + $"node {copy.Hostname}, which is newer than the copy in the restored cluster state",
        });
    }

    /// <summary>A pending removal may belong to an older volume with the same name, so the IDs must match. Until the
    /// cluster is upgraded to version 0.5, any pending removal counts.</summary>
    private bool IsRemovalOf(Volume stored, Volume copy) =>
        stored.RemovalId.Length > 0 && (stored.Id == copy.Id || state.Format < Formats.Version05);

    /// <summary>Whether a user ran <c>volume reset</c> after the copy became active. That command marks the bound copy
    /// as stale, so that tasks start with an empty volume. Recovery must not undo it.</summary>
    private bool WasResetAfter(Volume copy) => copy.IsBound && _table.CopiesOf(copy.Name).Any(stored =>
        stored is { IsStale: true, IsIncomplete: false, IsPerNode: false } && stored.Generation > copy.Generation
        // The record must have become stale after it was added. One that was added as stale may be from a failover.
        && stored.Generation >= stored.Meta.CreatedAt.ToUnixTimeMilliseconds());

    /// <summary>Replaces a conflicting record with the newer copy, and evicts the tasks with outdated data.</summary>
    /// <returns>the slots that the copy takes over</returns>
    private ImmutableArray<string> Supersede(Volume stored, Volume copy)
    {
        var mountingTasks = VolumeLocks.UsersOf(state, stored);
        var hasOtherData = stored.LineageId != copy.LineageId; // a move keeps the lineage ID, an empty volume does not
        if (stored.IsPerNode && copy.IsPerNode && stored.NodeId != copy.NodeId && hasOtherData)
        {
            // Some replicas have failed over to the copy's node. The record stays active for its other replicas.
            Evict(mountingTasks.Where(task => copy.Slots.Contains(state.NameOf(task))), copy);
            _table.PutKeepingGeneration(stored with { Slots = stored.Slots.RemoveRange(copy.Slots) });
            return [];
        }
        var (sameId, sameLocation) = (stored.Id == copy.Id, SameLocation(stored, copy));
        if (!(sameId && sameLocation)) // only if both match do the tasks already use this data
            Evict(mountingTasks, copy);
        if (sameLocation)
            return stored.Slots; // the caller overwrites the record
        if (sameId)
            _table.Delete(stored); // it is this copy's old record, from before its host got a new node ID
        else
            _table.PutKeepingGeneration(stored with { IsStale = true, Slots = [], StoredGeneration = copy.Generation });
        return stored.Slots;
    }

    private void Evict(IEnumerable<ServiceTask> tasks, Volume copy)
    {
        var permit = StopPermit.Unconditional(state, StopCause.OutdatedCopy, now);
        foreach (var task in tasks.Where(task => task.Desired <= TaskState.Complete))
            _evictions.TryAdd(
                task.Key, Change.Update(permit.Evict(task, $"volume {copy.DisplayName} has a newer copy")));
    }

    /// <summary>The table's key is the volume's name and the location, so such records overwrite each other.</summary>
    private static bool SameLocation(Volume stored, Volume copy) => stored.Key == copy.Key;

    private static bool SameIdOrLocation(Volume stored, Volume copy) =>
        stored.Id == copy.Id || SameLocation(stored, copy);

    /// <summary>Whether the stored and the reported copy cannot both be active.</summary>
    private static bool ConflictsWith(Volume stored, Volume copy) =>
        stored.IsActive && (stored.NodeId == copy.NodeId || ServeSameTask(stored, copy));

    private static bool ServeSameTask(Volume stored, Volume copy) =>
        copy.IsBound ? stored.IsBound || !stored.Slots.IsEmpty : stored.Slots.Intersect(copy.Slots).Any();
}
