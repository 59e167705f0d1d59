using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>
/// Repairs the volume table after a cluster restore, from the volumes that one node reports. Pure; single use.
/// A "row" is in the table. A "copy" is the node's data, described by an identity file that may be newer than the row.
/// Tasks mount the current (active) copy; a stale one was replaced by its successor. The highest generation (the time
/// of that change) wins, so nodes may reconnect in any order. A bound copy serves all tasks, like a bound local
/// PersistentVolume; a per-node copy serves only its slots (replicas, such as <c>db.1</c>).
/// </summary>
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
        // Current copies come first, because a stale one becomes active if its name has no other complete row yet.
        var reported = node.Description.Volumes!.Volumes
            .Where(volume => volume is { IsLocal: true, Identity: { } identity } && HasNamespace(identity.Name))
            .OrderBy(volume => volume.Identity!.IsStale).ThenByDescending(volume => volume.Identity!.Generation);
        foreach (var volume in reported)
        {
            var copy = ReportedCopy(node, volume, volume.Identity!);
            if (MayBeFromTestRestore(volume.Identity!))
                copy = copy with { IsStale = true, Slots = [] };
            else if (volume.Identity!.Successor is { } successor && !IsBeingRemoved(copy))
                RecordSuccessor(successor.ToIdentity(copy.Name));
            Record(copy);
        }
        return [.. _table.Changes, .. _evictions.Values];
    }

    /// <summary>
    /// Another restore (fork) of this cluster, such as a test, wrote the copy on a host that was not yet one of this
    /// cluster's nodes. Its high generation proves nothing, so only a user may make it current.
    /// </summary>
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

    /// <summary>Covers a move or restore whose target node had not stored the switch when the state was lost.</summary>
    private void RecordSuccessor(VolumeIdentity successor)
    {
        foreach (var host in state.Nodes.Values.Where(HasReportedVolumes))
            foreach (var volume in host.Description.Volumes!.Volumes)
                if (volume.IsLocal && volume.Id == successor.Id
                    && (volume.Identity?.Generation ?? 0) < successor.Generation)
                    Record(ReportedCopy(host, volume, successor));
    }

    private void Record(Volume copy)
    {
        if (Tombstones.NewerThan(_table, copy) is { } tombstone)
            RecordRemoved(copy, tombstone);
        else if (copy.IsStale)
            RecordStale(copy);
        else
            RecordCurrent(copy);
    }

    /// <summary>The volume was deleted while the copy was unknown, so its node is told to delete it too.</summary>
    private void RecordRemoved(Volume copy, Volume tombstone)
    {
        var existing = _table.CopiesOf(copy.Name).FirstOrDefault(row => row.Key == copy.Key);
        if (existing?.Generation > tombstone.Generation)
            return; // the name was used again after the removal
        if (existing is { Removal.Length: > 0 } && existing.Generation >= copy.Generation)
            return; // already requested; the node would reject a removal older than the copy, so that one is replaced
        _table.PutKeepingGeneration(copy with
        {
            Meta = existing?.Meta ?? copy.Meta, IsStale = true, Slots = [], Removal = $"{tombstone.Removal}/{copy.Id}",
        });
    }

    /// <summary>
    /// Without an active row, tasks would start empty. So a superseded copy stays active until its successor is
    /// reported, and its node refuses to mount it (<see cref="VolumeReference.IsSuperseded"/>).
    /// </summary>
    private void RecordStale(Volume copy)
    {
        var known = _table.CopiesOf(copy.Name);
        if (known.Any(row => IsSameCopy(row, copy)))
            return;
        if (!copy.IsIncomplete && known.All(row => row.IsIncomplete))
            _table.PutKeepingGeneration(copy with { IsStale = false, StoredGeneration = 1 }); // any successor wins
        else
            _table.PutKeepingGeneration(copy);
    }

    /// <summary>Activates the copy in place of the rows that conflict with it, unless the table is newer.</summary>
    private void RecordCurrent(Volume copy)
    {
        var conflicting = _table.CopiesOf(copy.Name).Where(row => IsSameCopy(row, copy) || Competes(row, copy))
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
            Hold = existing?.Hold,
            Slots = [.. copy.Slots.Union(inheritedSlots)],
            Warning = conflicting.Length == 0
                ? ""
                : $"volume {copy.DisplayName} now uses Docker volume {copy.EngineName} on "
                    + $"node {copy.Hostname}, which is newer than the copy in the restored cluster state",
        });
    }

    /// <summary>A removal in a restored state may be that of an older volume with the same name.</summary>
    private bool IsRemovalOf(Volume row, Volume copy) =>
        row.Removal.Length > 0 && (row.Id == copy.Id || state.Format < Formats.Version05);

    /// <summary>
    /// Whether <c>volume reset</c> made a row stale after the copy became current. Rows that were recorded as stale do
    /// not count: the source of a failover becomes stale after its successor became current.
    /// </summary>
    private bool WasResetAfter(Volume copy) => copy.IsBound && _table.CopiesOf(copy.Name).Any(row =>
        row is { IsStale: true, IsIncomplete: false, IsPerNode: false } && row.Generation > copy.Generation
        && row.Generation >= row.Meta.CreatedAt.ToUnixTimeMilliseconds()); // it became stale while in the table

    /// <summary>Retires a row that lost to the copy, and evicts the tasks that use outdated data.</summary>
    /// <returns>the slots that the copy takes over</returns>
    private ImmutableArray<string> Supersede(Volume row, Volume copy)
    {
        var users = VolumeHolds.UsersOf(state, row);
        // Only some replicas have failed over, to other data (another lineage): the row keeps the remaining slots.
        if (row.IsPerNode && copy.IsPerNode && row.NodeId != copy.NodeId && row.Lineage != copy.Lineage)
        {
            Evict(users.Where(task => copy.Slots.Contains(state.NameOf(task))), copy);
            _table.PutKeepingGeneration(row with { Slots = row.Slots.RemoveRange(copy.Slots) });
            return [];
        }
        if (row.Key != copy.Key || row.Id != copy.Id) // with the same key and id, the tasks already use this data
            Evict(users, copy);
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

    /// <summary>At most one of the two can be current.</summary>
    private static bool Competes(Volume row, Volume copy) =>
        row.IsActive && (row.NodeId == copy.NodeId || ServeSameTask(row, copy));

    private static bool ServeSameTask(Volume row, Volume copy) =>
        copy.IsBound ? row.IsBound || !row.Slots.IsEmpty : row.Slots.Intersect(copy.Slots).Any();
}
