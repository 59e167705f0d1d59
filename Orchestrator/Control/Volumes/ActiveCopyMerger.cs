using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes.Paths;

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
    StateSnapshot state, VolumeChangeSet changeSet, SortedDictionary<string, Change> evictions, DateTimeOffset now)
{
    public void Merge(Volume copy)
    {
        var conflicting = changeSet.CopiesOf(copy.Name)
            .Where(stored => stored.Id == copy.Id || SameLocation(stored, copy) || CannotBothBeActive(stored, copy))
            .ToArray();
        if (Array.Find(conflicting, DumpLoads.IsLoading) is { } loading && TryKeepAsEarlier(copy, loading, conflicting))
            return;
        if (IsSuperseded(copy, conflicting))
        {
            // Without a record, the copy would outlive a removal of the volume, and then become its active copy.
            if (!conflicting.Any(stored => stored.Id == copy.Id || SameLocation(stored, copy)))
                changeSet.PutKeepingGeneration(KeptVolumes.Recovered(
                    copy.AsStale().WithGeneration(copy.Generation + 1), changeSet.CopiesOf(copy.Name)));
            return;
        }
        foreach (var stored in conflicting)
            if (IsFailoverSourceOf(stored, copy))
                TakeOverReplicas(stored, copy);
            else
                Replace(stored, copy);
        if (conflicting.All(stored => stored.Id != copy.Id))
            foreach (var change in KeptVolumeEvictions.For(state, copy, now))
                evictions.TryAdd(change.Key, change);
        var inheritedSlots = conflicting.Where(old => !IsFailoverSourceOf(old, copy)).SelectMany(old => old.Slots);
        var existing = Array.Find(conflicting, stored => SameLocation(stored, copy));
        changeSet.PutKeepingGeneration(copy with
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

    /// <summary>The load of a dump may still fail. The newest of the other copies is locked as the one to return to.
    /// </summary>
    private bool TryKeepAsEarlier(Volume copy, Volume loading, Volume[] conflicting)
    {
        var earlier = DumpCutover.EarlierCopyOf(changeSet, loading);
        Volume[] others = [.. conflicting.Where(stored => stored.Key != loading.Key).Append(earlier).OfType<Volume>()];
        if (copy.Key == loading.Key || copy.Generation > loading.Generation || IsSuperseded(copy, others))
            return false;
        if (earlier is not null && !SameLocation(earlier, copy))
            changeSet.PutKeepingGeneration(earlier.WithGeneration(copy.Generation) with { Lock = null });
        var existing = Array.Find(conflicting, stored => SameLocation(stored, copy));
        changeSet.PutKeepingGeneration(copy.AsStale() with { Meta = existing?.Meta ?? copy.Meta, Lock = loading.Lock });
        return true;
    }

    /// <summary>Whether the records show that the copy was replaced, removed or reset after it became active.</summary>
    private bool IsSuperseded(Volume copy, Volume[] conflicting)
    {
        if (conflicting.Any(stored => stored.Generation >= copy.Generation || IsRemovalOf(stored, copy)))
            return true;
        // "volume reset" leaves no active copy, so that tasks start with an empty volume. Recovery must not undo that.
        return copy.IsBound && !conflicting.Any(stored => stored.IsActive)
            && changeSet.CopiesOf(copy.Name).Any(stored => WasReset(stored) && stored.Generation > copy.Generation);
    }

    /// <summary>A pending removal may belong to an older volume with the same name, so the IDs must match.</summary>
    private static bool IsRemovalOf(Volume stored, Volume copy) => stored.RemovalId.Length > 0 && stored.Id == copy.Id;

    /// <summary>A reset marks an existing record as stale, so the generation is not older than the record. An older
    /// generation comes from a node's report, and a failover may have made that copy stale.</summary>
    private static bool WasReset(Volume stored)
    {
        var wasStaleBeforeRecord = stored.Generation < stored.Meta.CreatedAt.ToUnixTimeMilliseconds();
        return stored is { IsStale: true, IsIncomplete: false, IsPerNode: false } && !wasStaleBeforeRecord;
    }

    /// <summary>Some replicas have left the stored copy, and have started without its data on another node.</summary>
    private static bool IsFailoverSourceOf(Volume stored, Volume copy) =>
        stored.IsPerNode && copy.IsPerNode && stored.NodeId != copy.NodeId && stored.LineageId != copy.LineageId;

    /// <summary>The stored copy stays active for its other replicas.</summary>
    private void TakeOverReplicas(Volume stored, Volume copy)
    {
        Evict(VolumeLocks.UsersOf(state, stored).Where(task => copy.Slots.Contains(state.NameOf(task))), copy);
        changeSet.PutKeepingGeneration(stored with { Slots = stored.Slots.RemoveRange(copy.Slots) });
    }

    private void Replace(Volume stored, Volume copy)
    {
        var tasksUseCopyAlready = stored.Id == copy.Id && SameLocation(stored, copy);
        if (!tasksUseCopyAlready)
            Evict(VolumeLocks.UsersOf(state, stored), copy);
        if (SameLocation(stored, copy))
            return; // the copy's record overwrites this one
        if (stored.IsActive)
            NestedPaths.Follow(state, changeSet, stored, copy);
        if (stored.Id == copy.Id)
            changeSet.Delete(stored); // it is this copy's old record, from before its host got a new node ID
        else
            changeSet.PutKeepingGeneration(
                KeptVolumes.Recovered(stored.AsStale().WithGeneration(copy.Generation), [copy]));
    }

    private void Evict(IEnumerable<ServiceTask> tasks, Volume copy)
    {
        var permit = StopPermit.Unconditional(StopCause.OutdatedCopy, now);
        foreach (var task in tasks.Where(task => task.IsDesiredToRun()))
            evictions.TryAdd(
                task.Key, Change.Update(permit.Evict(task, $"volume {copy.DisplayName} has a newer copy")));
    }

    private static bool SameLocation(Volume stored, Volume copy) => stored.Key == copy.Key;

    private static bool CannotBothBeActive(Volume stored, Volume copy) =>
        stored.IsActive && (stored.NodeId == copy.NodeId || ServeSameTask(stored, copy));

    /// <summary>A reported bound copy serves all tasks. A reported per-node copy serves only its slots.</summary>
    private static bool ServeSameTask(Volume stored, Volume copy) =>
        copy.IsBound ? stored.IsBound || !stored.Slots.IsEmpty : stored.Slots.Intersect(copy.Slots).Any();
}
