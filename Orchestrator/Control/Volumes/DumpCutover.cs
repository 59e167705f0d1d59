namespace Orchestrator.Control.Volumes;

/// <summary>Switches a volume to the new copy (a Docker volume on one node) into which a restore loads a database dump.
/// Only a running database can load a dump, so the switch comes first, and is undone if the load fails. Pure.</summary>
/// <remarks>Tasks mount the active copy. A stale copy is kept, but not mounted. An isolated task gets no traffic.
///   After      New copy         Earlier copy    Tasks on the new copy   Generations raised
///   Begin      active, locked   stale, locked   isolated                the new copy's
///   Complete   active           stale           serving                 both
///   Undo       being deleted    active          evicted                 not the earlier copy's
/// The volumes of one load pass each step in one transaction.
/// Each copy has a generation, which normally rises when the copy becomes active or stale. Nodes store it beside the
/// data, so that managers restored from a backup can find the newest active copy. During a load, nodes keep the old
/// generations, because the load may still be undone.</remarks>
internal static class DumpCutover
{
    /// <summary>Any generation that a node reports wins against this one.</summary>
    private const long LowestGeneration = 1;

    /// <summary>Does the cutover of a move, then locks both copies again and restores the earlier copy's generation.
    /// With a raised generation, that copy would look newer than its data after an undo.</summary>
    /// <param name="target">the new copy, from <see cref="VolumeCutover.Begin"/></param>
    /// <param name="earlier">the copy to replace; null if the volume has no copy yet</param>
    /// <param name="isCreated">false if the Docker volume does not exist yet, so that the first task creates it</param>
    public static void Begin(VolumeChangeSet changeSet, Volume target, Volume? earlier, bool isCreated)
    {
        var loadLock = target.Lock! with { IsLoading = true };
        var activated = VolumeCutover.Complete(changeSet, target, earlier is null ? [] : [earlier]);
        // A Docker volume gets its ID label when it is created.
        changeSet.Put(activated with { Lock = loadLock, IsCreated = isCreated, IsLabelled = isCreated });
        if (earlier is not null)
            changeSet.PutKeepingGeneration(
                earlier.AsStale().WithGeneration(earlier.Generation) with { Lock = loadLock });
    }

    /// <summary>Raises both generations, so that the nodes record the switch. The loaded copy's is higher.</summary>
    /// <returns>changes for the transaction that releases the locks</returns>
    public static IEnumerable<Change> Complete(
        StateSnapshot state, VolumeChangeSet changeSet, Volume[] loaded, DateTimeOffset now)
    {
        foreach (var copy in loaded)
        {
            if (EarlierCopyOf(changeSet, copy) is { } earlier)
                changeSet.Put(changeSet.WithNextGeneration(earlier));
            changeSet.Put(changeSet.WithNextGeneration(copy));
        }
        return DumpLoads.EndIsolation(state, loaded, now);
    }

    /// <returns>changes to commit in one transaction with the change set</returns>
    public static IEnumerable<Change> Undo(
        StateSnapshot state, VolumeChangeSet changeSet, Volume[] loading, DateTimeOffset now)
    {
        foreach (var copy in loading)
        {
            VolumeLocks.Release(changeSet, AsIncomplete(copy)); // also requests an incomplete copy's removal
            if (EarlierCopyOf(changeSet, copy) is { } earlier)
                changeSet.PutKeepingGeneration(Reactivated(earlier, copy));
        }
        return DumpLoads.EvictIsolated(state, loading, now);
    }

    /// <summary>Undoes the unfinished loads in a cluster state that was restored from a backup. A load may have
    /// succeeded since, so both copies are kept, and the reports of the nodes decide between them.</summary>
    public static IEnumerable<Change> UndoUnfinished(StateSnapshot state)
    {
        var loading = state.Volumes.Values.Where(DumpLoads.IsLoading).ToArray();
        if (loading.Length == 0)
            return [];
        var now = loading.Max(copy => copy.Meta.UpdatedAt);
        var changeSet = new VolumeChangeSet(state, now);
        foreach (var copy in loading)
        {
            changeSet.PutKeepingGeneration(AsIncomplete(copy).WithGeneration(LowestGeneration) with { Lock = null });
            if (EarlierCopyOf(changeSet, copy) is { } earlier)
                changeSet.PutKeepingGeneration(Reactivated(earlier, copy).WithGeneration(LowestGeneration));
        }
        return changeSet.Changes.Concat(DumpLoads.EvictIsolated(state, loading, now));
    }

    private static Volume AsIncomplete(Volume copy) => copy.AsStale() with { IsIncomplete = true };

    private static Volume Reactivated(Volume earlier, Volume failed) =>
        earlier with { IsStale = false, Slots = failed.Slots, Lock = null };

    public static Volume? EarlierCopyOf(VolumeChangeSet changeSet, Volume loading) =>
        changeSet.CopiesOf(loading.Name).FirstOrDefault(copy => copy is { IsStale: true, Lock.IsLoading: true });
}
