using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>The cutover at the end of a volume move or restore: tasks mount the target node's new copy from then on.
/// A stale copy is kept but not mounted. The new copy is stale until the cutover, the old one after it. Pure.</summary>
internal static class VolumeCutover
{
    /// <summary>Records a locked, incomplete copy under a name that is free in the node's Docker engine. The caller
    /// creates the Docker volume. No task mounts the copy, and <see cref="VolumeLocks.Release"/> deletes it.</summary>
    /// <param name="name">in the form of <see cref="Volume.Name"/></param>
    /// <param name="keepsPath">the copy of a host path takes the place of the node's folder, if that has one</param>
    public static Volume Begin(
        VolumeChangeSet changeSet, string name, Node node, VolumeLock volumeLock, bool keepsPath = true)
    {
        var copy = changeSet.New(name, node, volumeLock.Operation) with
        {
            IsStale = true, IsIncomplete = true, Lock = volumeLock with { StopsTasks = false },
            IsLabelled = true, // the Docker volume gets the copy's ID as a label
        };
        if (keepsPath && changeSet.CopiesOf(name).Any(other => other.IsFolder && other.NodeId == node.Id))
            copy = copy with { IsManagedPath = false, IsLabelled = false };
        var inventory = node.Description.Volumes ?? new VolumeInventory();
        var isNameFree = copy.HostPath is null // a folder's record has the plain name
            && inventory.Covers(name) && inventory.Find(name) is null // a node's list may be truncated
            && !changeSet.CopiesOf(name).Any(other => other.NodeId == node.Id && other.EngineName == name);
        return changeSet.Put(isNameFree ? copy : copy with { EngineName = $"{name}-{copy.Id[..8]}" });
    }

    /// <summary>Activates the target copy, which inherits the old copies' replicas and lineage ID, and unlocks them
    /// all. Call this only after <see cref="VolumeLocks.Stop"/>, once the old copies' tasks have ended.</summary>
    /// <param name="replaced">the old copies; an active copy on the target's node is replaced too</param>
    public static Volume Complete(VolumeChangeSet changeSet, Volume target, IEnumerable<Volume> replaced)
    {
        var oldCopies = replaced.Append(changeSet.ActiveOn(target.Name, target.NodeId)).OfType<Volume>()
            .DistinctBy(copy => copy.Key).ToArray();
        foreach (var copy in oldCopies)
        {
            changeSet.Put(copy.AsStale() with { Lock = null });
            NestedPaths.Follow(changeSet.State, changeSet, copy, target);
        }
        if (target.IsFolder) // its files are at the path now, so the folder's own record continues
        {
            changeSet.Delete(target);
            var folder = changeSet.CopiesOf(target.Name)
                .FirstOrDefault(copy => copy.NodeId == target.NodeId && copy.EngineName == copy.Name);
            target = folder ?? target with { EngineName = target.Name, Meta = target.Meta with { Version = 0 } };
        }
        // A bound copy pins all tasks to its node, like a local PersistentVolume. Otherwise, each node has its own.
        var isFirstCopy = oldCopies.Length == 0 && !changeSet.CopiesOf(target.Name).Any(copy => copy.IsActive);
        var isBound = target.HostPath is null && (isFirstCopy || oldCopies.Any(copy => copy.IsBound));
        return changeSet.Put(target with
        {
            IsStale = false, IsIncomplete = false, IsCreated = true, IsPerNode = !isBound, Lock = null,
            Slots = [.. oldCopies.SelectMany(copy => copy.Slots).Distinct()],
            StoredDataId = oldCopies.FirstOrDefault()?.LineageId ?? "", // the lineage ID, which identifies the data
            IsUnlisted = changeSet.IsUnlisted(target),
            Rewinds = oldCopies.FirstOrDefault()?.Rewinds ?? [],
            HostPath = oldCopies.FirstOrDefault()?.HostPath ?? target.HostPath,
        });
    }
}
