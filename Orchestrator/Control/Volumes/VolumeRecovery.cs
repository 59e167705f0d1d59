using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>Repairs the volume table after the cluster state was restored from a backup. Compares each volume copy that
/// one node reports (<c>copy</c>) with the records in the table (<c>stored</c>). Pure; single use.</summary>
/// <remarks>Tasks mount the active copy. A move, restore or failover activates a successor and marks the old copy as
/// stale. The node keeps this state in an identity file, with the time of the last change: the generation. The highest
/// generation wins, so nodes may reconnect in any order.</remarks>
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

    /// <summary>Each restore of a cluster backup gets an ID. A copy with an unknown ID, written before its host joined
    /// this cluster, may come from a test. Its generation cannot be trusted, so only a user may activate it.</summary>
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
        _table.CopiesOf(copy.Name).Any(stored => IsSameDockerVolume(stored, copy) && stored.RemovalId.Length > 0);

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
        var existing = _table.CopiesOf(copy.Name).FirstOrDefault(stored => IsSameDockerVolume(stored, copy));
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
        if (storedCopies.Any(stored => IsSameCopy(stored, copy)))
            return;
        if (!copy.IsIncomplete && storedCopies.All(stored => stored.IsIncomplete))
            _table.PutKeepingGeneration(copy with { IsStale = false, StoredGeneration = 1 });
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
        var existing = Array.Find(conflicting, stored => IsSameDockerVolume(stored, copy));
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

    /// <summary>Whether a user ran <c>volume reset</c> after the copy became active. A reset makes an existing record
    /// stale. A record that was already stale when it was added proves no reset: it may come from a failover.</summary>
    private bool WasResetAfter(Volume copy) => copy.IsBound && _table.CopiesOf(copy.Name).Any(stored =>
        stored is { IsStale: true, IsIncomplete: false, IsPerNode: false } && stored.Generation > copy.Generation
        && stored.Generation >= stored.Meta.CreatedAt.ToUnixTimeMilliseconds()); // it became stale after it was added

    /// <summary>Replaces a conflicting record with the newer copy, and evicts the tasks with outdated data.</summary>
    /// <returns>the slots that the copy takes over</returns>
    private ImmutableArray<string> Supersede(Volume stored, Volume copy)
    {
        var mountingTasks = VolumeLocks.UsersOf(state, stored);
        // Some replicas have failed over to another node's copy with different data. The record keeps its other slots.
        if (stored.IsPerNode && copy.IsPerNode && stored.NodeId != copy.NodeId && stored.LineageId != copy.LineageId)
        {
            Evict(mountingTasks.Where(task => copy.Slots.Contains(state.NameOf(task))), copy);
            _table.PutKeepingGeneration(stored with { Slots = stored.Slots.RemoveRange(copy.Slots) });
            return [];
        }
        if (!IsSameDockerVolume(stored, copy) || stored.Id != copy.Id) // otherwise the tasks already use this data
            Evict(mountingTasks, copy);
        if (!IsSameCopy(stored, copy))
            _table.PutKeepingGeneration(stored with { IsStale = true, Slots = [], StoredGeneration = copy.Generation });
        else if (!IsSameDockerVolume(stored, copy))
            _table.Delete(stored); // the same copy under an old key, because its host has a new node ID
        return stored.Slots;
    }

    private void Evict(IEnumerable<ServiceTask> tasks, Volume copy)
    {
        var permit = StopPermit.Unconditional(state, StopCause.OutdatedCopy, now);
        foreach (var task in tasks.Where(task => task.Desired <= TaskState.Complete))
            _evictions.TryAdd(
                task.Key, Change.Update(permit.Evict(task, $"volume {copy.DisplayName} has a newer copy")));
    }

    /// <summary>A record's key consists of the volume's name, the node ID and the Docker volume's name.</summary>
    private static bool IsSameDockerVolume(Volume stored, Volume copy) => stored.Key == copy.Key;

    private static bool IsSameCopy(Volume stored, Volume copy) =>
        stored.Id == copy.Id || IsSameDockerVolume(stored, copy);

    /// <summary>Whether the stored and the reported copy cannot both be active.</summary>
    private static bool ConflictsWith(Volume stored, Volume copy) =>
        stored.IsActive && (stored.NodeId == copy.NodeId || ServeSameTask(stored, copy));

    /// <summary>A bound copy serves all tasks. A per-node copy serves only the replicas in its slots.</summary>
    private static bool ServeSameTask(Volume stored, Volume copy) =>
        copy.IsBound ? stored.IsBound || !stored.Slots.IsEmpty : stored.Slots.Intersect(copy.Slots).Any();
}
