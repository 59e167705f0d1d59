using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Keeps a task off all nodes while a backup, restore or move has locked its volume, or while a node has yet
/// to report its volumes after a cluster restore. A <see cref="Volume"/> is one node's copy of a volume.</summary>
internal sealed class VolumeBlockers(StateSnapshot state, VolumeChangeSet changeSet, DateTimeOffset now)
{
    private readonly PendingReports _reports = new(state, now);

    /// <returns>a location that rejects all nodes; null if the task is not blocked</returns>
    public DataLocation? Of(ServiceTask task)
    {
        var mounts = VolumeMounts.WithPaths(state, task);
        var lockedCopy = LockedCopyOf(task, mounts)
            ?? DumpLoads.LoadAwaitedBy(state, changeSet, task, mounts); // a copy that is loading a database dump
        if (lockedCopy is not null)
            return Blocked(lockedCopy.Name, VolumeLocks.ReasonOf(lockedCopy));
        foreach (var mount in mounts)
            if ((VolumeMounts.IsLocal(mount.Mount) || mount.IsPath)
                && _reports.ReasonToWait(mount.Name, failsOver: IsGlobal(task) || MayFailOver(task, mount))
                    is { } reason)
                return Blocked(mount.Name, reason);
        return null;

        static DataLocation Blocked(string volume, string? why) =>
            new(Required: [new VolumeLocation(volume, Nodes: []) { LockReason = why }], Preferred: []);
    }

    private Volume? LockedCopyOf(ServiceTask task, ImmutableArray<VolumeMount> mounts)
    {
        foreach (var mount in mounts)
            foreach (var copy in changeSet.CopiesOf(mount.Name))
                if (copy is { IsActive: true, Lock.StopsTasks: true } && MayUse(task, mount, copy))
                    return copy;
        return null;
    }

    /// <summary>A global task uses its node's copy. A replica uses its slot's copy, but may use any copy if its slot
    /// has none or if it can fail over.</summary>
    private bool MayUse(ServiceTask task, VolumeMount mount, Volume copy)
    {
        if (IsGlobal(task))
            return task.PinnedNode == copy.NodeId;
        if (copy.HostPath is not null)
            return copy.Serves(state, task) || MayFailOver(task, mount)
                || PathCopies.Of(state, state.SpecOf(task), task.Slot).Count == 0;
        var slotCopy = changeSet.OfSlot(copy.Name, state.NameOf(task));
        return slotCopy is null || slotCopy.Id == copy.Id || MayFailOver(task, mount);
    }

    private static bool IsGlobal(ServiceTask task) => task.PinnedNode is not null;

    private bool MayFailOver(ServiceTask task, VolumeMount mount) => FailoverPolicy.Never != (mount.IsPath
        ? EffectiveValues.Of(state, task, mount.Mount).OnLoss
        : VolumeFailover.Of(state, task, mount));
}
