using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>Repairs the volume table after a cluster restore by merging the volumes that one node reports. A volume
/// can have a copy of its data on several nodes, and the table has one row per copy. Pure; single use.</summary>
/// <remarks>Tasks mount the active copy. A move, restore or failover activates a successor and marks the old copy as
/// stale. A copy's generation is the time of its last such change. The node stores this metadata in an identity file,
/// which may be newer than the restored row. The highest generation wins, so nodes may reconnect in any order.
/// A bound copy serves all tasks, like a bound local PersistentVolume. A per-node copy serves only the replicas that
/// are listed in its slots, such as <c>db.1</c>.</remarks>
internal sealed class VolumeRecovery(StateSnapshot state, Node node, DateTimeOffset now)
{
    private readonly VolumeDraft _table = new(state, now);
    private readonly SortedDictionary<string, Change> _evictions = new(StringComparer.Ordinal);

    public static bool AppliesTo(Node? node) => node is { IsDown: false, Description.Volumes: { } inventory }
        && inventory.Volumes.Any(volume => volume.Identity is not null);

    public static bool HasReportedVolumes(Node? node) =>
        node is { IsDown: false, Description.Volumes: { IsFromBackup: false, Volumes.IsEmpty: false } };

    public ImmutableArray<Change> Decide()
    {
        // Merge active copies first, because MergeStale activates a stale copy if the volume has no complete row yet.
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
    private bool MayBeFromTestRestore(VolumeIdentity identity) => identity.Fork is { } fork
        && !state.Cluster!.Forks.Any(known => known.Id == fork) && !WasClusterMemberAt(identity.Generation);

    private bool WasClusterMemberAt(long unixMilliseconds) =>
        node.Description.Volumes!.FormerNodeIds.Select(id => state.Nodes.GetValueOrDefault(id)).Append(node)
            .Any(host => host?.Meta.CreatedAt.ToUnixTimeMilliseconds() <= unixMilliseconds);

    private bool HasNamespace(string name) => EngineNames.NamespaceOf(name) is not { Length: > 0 } ns
        || state.All(StoredKinds.Namespaces).ContainsKey(ns);

    private Volume ReportedCopy(Node host, EngineVolume volume, VolumeIdentity identity) =>
        _table.New(identity.Name, host, "") with
        {
            Id = identity.Id, EngineName = volume.Name, Origin = identity.Origin, Slots = identity.Slots,
            StoredGeneration = identity.Generation, IsStale = identity.IsStale, IsPerNode = identity.IsPerNode,
            IsIncomplete = identity.IsIncomplete, IsCreated = true, IsLabelled = volume.Id == identity.Id,
        };

    private bool IsBeingRemoved(Volume copy) =>
        _table.CopiesOf(copy.Name).Any(row => row.Key == copy.Key && row.Removal.Length > 0);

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
        var existing = _table.CopiesOf(copy.Name).FirstOrDefault(row => row.Key == copy.Key);
        if (existing?.Generation > tombstone.Generation)
            return; // the name was used again after the removal
        // Keep a pending removal unless it is older than the copy, in which case the node would reject it.
        if (existing is { Removal.Length: > 0 } && existing.Generation >= copy.Generation)
            return;
        _table.PutKeepingGeneration(copy with
        {
            Meta = existing?.Meta ?? copy.Meta, IsStale = true, Slots = [], Removal = $"{tombstone.Removal}/{copy.Id}",
        });
    }

    /// <summary>Without an active row, tasks would start with an empty volume. To prevent that, a stale copy is stored
    /// as active until its successor is reported. Its node refuses to mount it in the meantime
    /// (<see cref="VolumeReference.IsSuperseded"/>).</summary>
    private void MergeStale(Volume copy)
    {
        var rows = _table.CopiesOf(copy.Name);
        if (rows.Any(row => IsSameCopy(row, copy)))
            return;
        if (!copy.IsIncomplete && rows.All(row => row.IsIncomplete))
            _table.PutKeepingGeneration(copy with { IsStale = false, StoredGeneration = 1 }); // any successor wins
        else
            _table.PutKeepingGeneration(copy);
    }

    /// <summary>Activates the copy in place of the rows that conflict with it, unless the table is newer.</summary>
    private void MergeActive(Volume copy)
    {
        var conflicting = _table.CopiesOf(copy.Name).Where(row => IsSameCopy(row, copy) || ConflictsWith(row, copy))
            .ToArray();
        var isTableNewer = conflicting.Any(row => row.Generation >= copy.Generation || IsRemovalOf(row, copy));
        var hasActiveRow = Array.Exists(conflicting, row => row.IsActive);
        if (isTableNewer || (!hasActiveRow && WasResetAfter(copy)))
            return;
        var existing = Array.Find(conflicting, row => row.Key == copy.Key);
        var inheritedSlots = conflicting.SelectMany(row => Supersede(row, copy)).ToArray();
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

    /// <summary>Compares IDs, because a restored removal may belong to an older volume with the same name.</summary>
    private bool IsRemovalOf(Volume row, Volume copy) =>
        row.Removal.Length > 0 && (row.Id == copy.Id || state.Format < Formats.Version05);

    /// <summary>Whether <c>volume reset</c> marked a row as stale after the copy became active. Rows that were already
    /// stale when they were added are ignored: a failover also marks the old copy as stale after it has activated
    /// the new one, and that is not a reset.</summary>
    private bool WasResetAfter(Volume copy) => copy.IsBound && _table.CopiesOf(copy.Name).Any(row =>
        row is { IsStale: true, IsIncomplete: false, IsPerNode: false } && row.Generation > copy.Generation
        && row.Generation >= row.Meta.CreatedAt.ToUnixTimeMilliseconds()); // it became stale while in the table

    /// <summary>Replaces a conflicting row with the newer copy, and evicts the tasks that use outdated data.</summary>
    /// <returns>the slots that the copy takes over</returns>
    private ImmutableArray<string> Supersede(Volume row, Volume copy)
    {
        var mountingTasks = VolumeLocks.UsersOf(state, row);
        // Only some replicas have failed over to a copy with different data, so the row keeps its other slots.
        if (row.IsPerNode && copy.IsPerNode && row.NodeId != copy.NodeId && row.DataId != copy.DataId)
        {
            Evict(mountingTasks.Where(task => copy.Slots.Contains(state.NameOf(task))), copy);
            _table.PutKeepingGeneration(row with { Slots = row.Slots.RemoveRange(copy.Slots) });
            return [];
        }
        if (row.Key != copy.Key || row.Id != copy.Id) // with the same key and id, the tasks already use this data
            Evict(mountingTasks, copy);
        if (!IsSameCopy(row, copy))
            _table.PutKeepingGeneration(row with { IsStale = true, Slots = [], StoredGeneration = copy.Generation });
        else if (row.Key != copy.Key)
            _table.Delete(row); // the host has a new node id
        return row.Slots;
    }

    private void Evict(IEnumerable<ServiceTask> tasks, Volume copy)
    {
        var permit = StopPermit.Unconditional(state, StopCause.OutdatedCopy, now);
        foreach (var task in tasks.Where(task => task.Desired <= TaskState.Complete))
            _evictions.TryAdd(
                task.Key, Change.Update(permit.Evict(task, $"volume {copy.DisplayName} has a newer copy")));
    }

    private static bool IsSameCopy(Volume row, Volume copy) => row.Id == copy.Id || row.Key == copy.Key;

    /// <summary>Whether the row and the copy cannot both be active.</summary>
    private static bool ConflictsWith(Volume row, Volume copy) =>
        row.IsActive && (row.NodeId == copy.NodeId || ServeSameTask(row, copy));

    private static bool ServeSameTask(Volume row, Volume copy) =>
        copy.IsBound ? row.IsBound || !row.Slots.IsEmpty : row.Slots.Intersect(copy.Slots).Any();
}
