using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>Repairs the volume table after a cluster restore by merging the volumes that one node reports. Each record
/// in the table describes one node's copy of a volume. Pure; single use.</summary>
/// <remarks>Tasks mount the active copy. A move, restore or failover activates a successor and marks the old copy as
/// stale. A copy's generation is the time of its last such change. The node stores this metadata in an identity file,
/// which may be newer than the restored record. The highest generation wins, so nodes may reconnect in any order.
/// A bound copy serves all tasks, like a bound local PersistentVolume. A per-node copy serves only the replicas that
/// are listed in its slots, such as <c>db.1</c>.</remarks>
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
            if (MayBeFromTestRestore(volume.Identity!))
                copy = copy with { IsStale = true, Slots = [] };
            else if (volume.Identity!.Successor is { } successor && !IsBeingRemoved(copy))
                MergeSuccessor(successor.ToIdentity(copy.Name));
            Merge(copy);
        }
        return [.. _table.Changes, .. _evictions.Values];
    }

    /// <summary>Whether another restore of this cluster, such as a test, wrote the copy before its host joined this
    /// cluster. The copy's generation cannot be trusted then, so only a user may activate the copy.</summary>
    private bool MayBeFromTestRestore(VolumeIdentity identity) => identity.RestoreId is { } restoreId
        && !state.Cluster!.Restores.Any(known => known.Id == restoreId) && !WasClusterMemberAt(identity.Generation);

    private bool WasClusterMemberAt(long unixMilliseconds) =>
        node.Description.Volumes!.FormerNodeIds.Select(id => state.Nodes.GetValueOrDefault(id)).Append(node)
            .Any(host => host?.Meta.CreatedAt.ToUnixTimeMilliseconds() <= unixMilliseconds);

    private bool HasNamespace(string name) => EngineNames.NamespaceOf(name) is not { Length: > 0 } ns
        || state.All(StoredKinds.Namespaces).ContainsKey(ns);

    private Volume ReportedCopy(Node host, EngineVolume volume, VolumeIdentity identity) =>
        _table.New(identity.Name, host, "") with
        {
            Id = identity.Id, EngineName = volume.Name, StoredDataId = identity.StoredDataId, Slots = identity.Slots,
            StoredGeneration = identity.Generation, IsStale = identity.IsStale, IsPerNode = identity.IsPerNode,
            IsIncomplete = identity.IsIncomplete, IsCreated = true, IsLabelled = volume.Id == identity.Id,
        };

    private bool IsBeingRemoved(Volume copy) =>
        _table.CopiesOf(copy.Name).Any(stored => stored.Key == copy.Key && stored.RemovalId.Length > 0);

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
        var existing = _table.CopiesOf(copy.Name).FirstOrDefault(stored => stored.Key == copy.Key);
        if (existing?.Generation > tombstone.Generation)
            return; // the name was used again after the removal
        // Keep a pending removal unless it is older than the copy, in which case the node would reject it.
        if (existing is { RemovalId.Length: > 0 } && existing.Generation >= copy.Generation)
            return;
        _table.PutKeepingGeneration(copy with
        {
            Meta = existing?.Meta ?? copy.Meta, IsStale = true, Slots = [], RemovalId = $"{tombstone.RemovalId}/{copy.Id}",
        });
    }

    /// <summary>Without an active copy, tasks would start with an empty volume. To prevent that, a stale copy is stored
    /// as active until its successor is reported. Its node refuses to mount it in the meantime
    /// (<see cref="VolumeReference.IsSuperseded"/>).</summary>
    private void MergeStale(Volume copy)
    {
        var storedCopies = _table.CopiesOf(copy.Name);
        if (storedCopies.Any(stored => IsSameCopy(stored, copy)))
            return;
        if (!copy.IsIncomplete && storedCopies.All(stored => stored.IsIncomplete))
            _table.PutKeepingGeneration(copy with { IsStale = false, StoredGeneration = 1 }); // any successor wins
        else
            _table.PutKeepingGeneration(copy);
    }

    /// <summary>Activates the copy in place of the records that conflict with it, unless they are newer.</summary>
    private void MergeActive(Volume copy)
    {
        var conflicting = _table.CopiesOf(copy.Name)
            .Where(stored => IsSameCopy(stored, copy) || ConflictsWith(stored, copy)).ToArray();
        var isTableNewer = conflicting.Any(stored => stored.Generation >= copy.Generation || IsRemovalOf(stored, copy));
        var hasActiveCopy = Array.Exists(conflicting, stored => stored.IsActive);
        if (isTableNewer || (!hasActiveCopy && WasResetAfter(copy)))
            return;
        var existing = Array.Find(conflicting, stored => stored.Key == copy.Key);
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

    /// <summary>Whether the record is a pending removal of this copy. Compares IDs, because the removal may belong to
    /// an older volume with the same name.</summary>
    private bool IsRemovalOf(Volume stored, Volume copy) =>
        stored.RemovalId.Length > 0 && (stored.Id == copy.Id || state.Format < Formats.Version05);

    /// <summary>Whether <c>volume reset</c> marked a record as stale after the copy became active. Ignores records that
    /// were added as stale: a failover also marks the old copy as stale after it activates the new one.</summary>
    private bool WasResetAfter(Volume copy) => copy.IsBound && _table.CopiesOf(copy.Name).Any(stored =>
        stored is { IsStale: true, IsIncomplete: false, IsPerNode: false } && stored.Generation > copy.Generation
        && stored.Generation >= stored.Meta.CreatedAt.ToUnixTimeMilliseconds()); // it became stale while in the table

    /// <summary>Replaces a conflicting record with the newer copy, and evicts the tasks with outdated data.</summary>
    /// <returns>the slots that the copy takes over</returns>
    private ImmutableArray<string> Supersede(Volume stored, Volume copy)
    {
        var mountingTasks = VolumeLocks.UsersOf(state, stored);
        // Only some replicas have failed over to a copy with different data, so the record keeps its other slots.
        if (stored.IsPerNode && copy.IsPerNode && stored.NodeId != copy.NodeId && stored.LineageId != copy.LineageId)
        {
            Evict(mountingTasks.Where(task => copy.Slots.Contains(state.NameOf(task))), copy);
            _table.PutKeepingGeneration(stored with { Slots = stored.Slots.RemoveRange(copy.Slots) });
            return [];
        }
        if (stored.Key != copy.Key || stored.Id != copy.Id) // with the same key and ID, the tasks already use this data
            Evict(mountingTasks, copy);
        if (!IsSameCopy(stored, copy))
            _table.PutKeepingGeneration(stored with { IsStale = true, Slots = [], StoredGeneration = copy.Generation });
        else if (stored.Key != copy.Key)
            _table.Delete(stored); // the host has a new node id
        return stored.Slots;
    }

    private void Evict(IEnumerable<ServiceTask> tasks, Volume copy)
    {
        var permit = StopPermit.Unconditional(state, StopCause.OutdatedCopy, now);
        foreach (var task in tasks.Where(task => task.Desired <= TaskState.Complete))
            _evictions.TryAdd(
                task.Key, Change.Update(permit.Evict(task, $"volume {copy.DisplayName} has a newer copy")));
    }

    private static bool IsSameCopy(Volume stored, Volume copy) => stored.Id == copy.Id || stored.Key == copy.Key;

    /// <summary>Whether the stored and the reported copy cannot both be active.</summary>
    private static bool ConflictsWith(Volume stored, Volume copy) =>
        stored.IsActive && (stored.NodeId == copy.NodeId || ServeSameTask(stored, copy));

    private static bool ServeSameTask(Volume stored, Volume copy) =>
        copy.IsBound ? stored.IsBound || !stored.Slots.IsEmpty : stored.Slots.Intersect(copy.Slots).Any();
}
