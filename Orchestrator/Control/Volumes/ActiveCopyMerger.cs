using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>After a cluster restore, activates a volume copy that a node reports as active. The copy replaces the
/// records that conflict with it, unless one of them has a generation (a timestamp) that is at least as new.</summary>
/// <remarks>A volume has either one bound copy, which all its tasks mount, or per-node copies, which each serve the
/// replicas in their <c>Slots</c>. A copy's <c>Id</c> is fixed. Its location (node ID and Docker volume name) is its
/// key in the table, and changes if its host rejoins.</remarks>
internal sealed class ActiveCopyMerger(
    StateSnapshot state, VolumeChangeSet table, SortedDictionary<string, Change> evictions, DateTimeOffset now)
{
    public void Merge(Volume copy)
    {
        var conflicting = table.CopiesOf(copy.Name)
            .Where(stored => stored.Id == copy.Id || SameLocation(stored, copy) || CannotBothBeActive(stored, copy))
            .ToArray();
        var isTableNewer = conflicting.Any(stored => stored.Generation >= copy.Generation || IsRemovalOf(stored, copy));
        var hasActiveCopy = Array.Exists(conflicting, stored => stored.IsActive);
        if (isTableNewer || (!hasActiveCopy && WasResetAfter(copy)))
            return;
        var existing = Array.Find(conflicting, stored => SameLocation(stored, copy));
        var inheritedSlots = conflicting.SelectMany(stored => Supersede(stored, copy)).ToArray();
        table.PutKeepingGeneration(copy with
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
    private bool WasResetAfter(Volume copy) => copy.IsBound && table.CopiesOf(copy.Name).Any(stored =>
        stored is { IsStale: true, IsIncomplete: false, IsPerNode: false } && stored.Generation > copy.Generation
        && !WasReportedAsStale(stored));

    /// <summary>A record that was stale before its creation comes from a node's report. The report does not say whether
    /// a reset or a failover made the copy stale, so it is no proof of a reset.</summary>
    private static bool WasReportedAsStale(Volume stale) =>
        stale.Generation < stale.Meta.CreatedAt.ToUnixTimeMilliseconds();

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
            table.PutKeepingGeneration(stored with { Slots = stored.Slots.RemoveRange(copy.Slots) });
            return [];
        }
        var (sameId, sameLocation) = (stored.Id == copy.Id, SameLocation(stored, copy));
        if (!(sameId && sameLocation)) // only if both match do the tasks already use this data
            Evict(mountingTasks, copy);
        if (sameLocation)
            return stored.Slots; // the caller overwrites the record
        if (sameId)
            table.Delete(stored); // it is this copy's old record, from before its host got a new node ID
        else
            table.PutKeepingGeneration(stored with { IsStale = true, Slots = [], StoredGeneration = copy.Generation });
        return stored.Slots;
    }

    private void Evict(IEnumerable<ServiceTask> tasks, Volume copy)
    {
        var permit = StopPermit.Unconditional(state, StopCause.OutdatedCopy, now);
        foreach (var task in tasks.Where(task => task.Desired <= TaskState.Complete))
            evictions.TryAdd(
                task.Key, Change.Update(permit.Evict(task, $"volume {copy.DisplayName} has a newer copy")));
    }

    private static bool SameLocation(Volume stored, Volume copy) => stored.Key == copy.Key;

    private static bool CannotBothBeActive(Volume stored, Volume copy) =>
        stored.IsActive && (stored.NodeId == copy.NodeId || ServeSameTask(stored, copy));

    private static bool ServeSameTask(Volume stored, Volume copy) =>
        copy.IsBound ? stored.IsBound || !stored.Slots.IsEmpty : stored.Slots.Intersect(copy.Slots).Any();
}
