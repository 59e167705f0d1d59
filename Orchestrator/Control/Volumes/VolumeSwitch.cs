namespace Orchestrator.Control.Volumes;

/// <summary>Switches tasks from an old copy (a named volume's data on one node) to the one that a move or restore has
/// filled. The old copy becomes stale: kept, but not mounted. A hold is the operation's lock on a copy. Pure.</summary>
internal static class VolumeSwitch
{
    /// <summary>Adds an incomplete copy, under a name that is free in the node's Docker engine, where the caller must
    /// create it. No task uses or adopts it, and <see cref="VolumeHolds.Release"/> deletes it.</summary>
    /// <param name="name">in the form of <see cref="Volume.Name"/></param>
    public static Volume Begin(VolumeDraft draft, string name, Node node, VolumeHold hold)
    {
        var copy = draft.New(name, node, hold.Operation) with
        {
            IsStale = true, IsIncomplete = true, IsLabelled = true, Hold = hold with { StopsTasks = false },
        };
        var inventory = node.Description.Volumes ?? new VolumeInventory();
        var isNameFree = inventory.Covers(name) && inventory.Find(name) is null
            && !draft.CopiesOf(name).Any(other => other.NodeId == node.Id && other.EngineName == name);
        return draft.Put(isNameFree ? copy : copy with { EngineName = $"{name}-{copy.Id[..8]}" });
    }

    /// <summary>Activates the filled copy in place of others, whose data ID (lineage) it inherits, and releases all
    /// their holds. Their tasks must have been stopped by <see cref="VolumeHolds.Stop"/>, and have ended.</summary>
    /// <param name="replaced">the copies whose slots it takes over; an active copy on its own node is added</param>
    public static Volume Complete(VolumeDraft draft, Volume target, IEnumerable<Volume> replaced)
    {
        var old = replaced.Append(draft.ActiveOn(target.Name, target.NodeId)).OfType<Volume>()
            .DistinctBy(copy => copy.Key).ToArray();
        foreach (var copy in old)
            draft.Put(copy with { IsStale = true, Slots = [], Hold = null });
        // Bound: all tasks that mount the name run on this node, as with a local PersistentVolume.
        var isBound = old.Any(copy => copy.IsBound)
            || (old.Length == 0 && !draft.CopiesOf(target.Name).Any(copy => copy.IsActive));
        return draft.Put(target with
        {
            IsStale = false, IsIncomplete = false, IsCreated = true, IsPerNode = !isBound, Hold = null,
            Slots = [.. old.SelectMany(copy => copy.Slots).Distinct()],
            Origin = old.FirstOrDefault()?.Lineage ?? "",
        });
    }
}
