using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>After the cluster state was restored from a backup, stores a copy of a volume that a node reports as active
/// (tasks may mount it). The copy replaces the records that conflict with it, unless one is at least as new.</summary>
/// <remarks>A volume has either one bound copy, which all its tasks mount, or per-node copies, which each serve the
/// replicas in their <c>Slots</c>. A replaced copy is stale. A record and a reported copy are compared by:
/// - <c>Id</c>, which never changes.
/// - Location: the node ID and the Docker volume's name. It is the record's key, and changes if the host rejoins.
/// - <c>LineageId</c>, which identifies the data. A move keeps it, but an empty volume gets a new one.
/// - <c>Generation</c>, which is the time when the copy last became active or stale.</remarks>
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
        foreach (var stored in conflicting)
            if (HasFailedOverFrom(stored, copy))
                TakeOverReplicas(stored, copy);
            else
                Replace(stored, copy);
        var inheritedSlots = conflicting.Where(old => !HasFailedOverFrom(old, copy)).SelectMany(old => old.Slots);
        var existing = Array.Find(conflicting, stored => SameLocation(stored, copy));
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

    /// <summary>If a copy became stale before its record was created, the record comes from a node's report. That does
    /// not say whether a reset or a failover made the copy stale, so it is no proof of a reset.</summary>
    private static bool WasReportedAsStale(Volume stale) =>
        stale.Generation < stale.Meta.CreatedAt.ToUnixTimeMilliseconds();

    /// <summary>Some replicas have left the stored copy, and have started without its data on another node.</summary>
    private static bool HasFailedOverFrom(Volume stored, Volume copy) =>
        stored.IsPerNode && copy.IsPerNode && stored.NodeId != copy.NodeId && stored.LineageId != copy.LineageId;

    /// <summary>The stored copy stays active for its other replicas.</summary>
    private void TakeOverReplicas(Volume stored, Volume copy)
    {
        Evict(VolumeLocks.UsersOf(state, stored).Where(task => copy.Slots.Contains(state.NameOf(task))), copy);
        table.PutKeepingGeneration(stored with { Slots = stored.Slots.RemoveRange(copy.Slots) });
    }

    private void Replace(Volume stored, Volume copy)
    {
        var tasksUseCopyAlready = stored.Id == copy.Id && SameLocation(stored, copy);
        if (!tasksUseCopyAlready)
            Evict(VolumeLocks.UsersOf(state, stored), copy);
        if (SameLocation(stored, copy))
            return; // the copy's record overwrites this one
        if (stored.Id == copy.Id)
            table.Delete(stored); // it is this copy's old record, from before its host got a new node ID
        else
            table.PutKeepingGeneration(stored.AsStale().WithGeneration(copy.Generation));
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
