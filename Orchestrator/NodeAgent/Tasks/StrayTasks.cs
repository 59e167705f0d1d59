namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// A stray task has ended or was deleted, so the managers do not wait for it, but its container may still run: after
/// <c>docker restart</c>, after a restore of the cluster, or when the managers considered the node lost. Pure.
/// </summary>
internal static class StrayTasks
{
    /// <summary>Whether the task needs exclusive write access, and a stray task of its slot may still run, or the
    /// task whose image's volume it mounts.</summary>
    public static bool BlockStart(IEnumerable<TaskAndContainer> nodeTasks, Assignment task) =>
        WritableMounts.Exist(task.Template) && nodeTasks.Any(other =>
            (IsStrayAndMayRun(other) || HasImageVolumeOf(other.Task, task))
            && other.Task.Assignment.Namespace == task.Namespace
            && other.Task.Assignment.ServiceName == task.ServiceName && other.Task.Assignment.Slot == task.Slot);

    /// <summary>A task may get its permission to start before its predecessor's first write is stored, and the mount of
    /// that volume afterwards.</summary>
    private static bool HasImageVolumeOf(TaskRecord other, Assignment task) =>
        other.TaskId != task.TaskId && !other.IsDeleted && !other.Status.State.IsTerminal()
        && other.Status.Volumes.Any(own => task.RequiredVolumes.Any(volume => volume.EngineName == own.EngineName));

    private static bool IsStrayAndMayRun(TaskAndContainer other)
    {
        var (task, inspection) = other;
        var hasEnded = task.Status.State.IsTerminal();
        if (!task.IsDeleted && !hasEnded)
            return false; // not stray: neither deleted by the managers nor ended
        if (inspection is not InspectResult.NotInspected)
            return inspection.AnyRunning;
        // Without an inspection, assume that a container runs if its task has not ended or a call to stop it failed.
        return task is { Stopped: false, ContainerId.Length: > 0 } && (!hasEnded || task.Failures > 0);
    }
}
