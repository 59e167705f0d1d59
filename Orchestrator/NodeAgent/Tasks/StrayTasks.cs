namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// The managers do not wait for a task that they consider ended, or have deleted. Its container may still run: after
/// <c>docker restart</c>, after a restore of the cluster, or when the managers considered the node lost. Pure.
/// </summary>
internal static class StrayTasks
{
    /// <summary>Whether the task needs exclusive write access, and such a predecessor may still be running.</summary>
    /// <param name="others">the tasks of the node</param>
    public static bool BlockStart(IEnumerable<TaskAndContainer> others, Assignment task) =>
        WritableMounts.NeedSingleWriter(task.Template, null) && others.Any(other => MayRun(other)
            && other.Task.Assignment.Namespace == task.Namespace
            && other.Task.Assignment.ServiceName == task.ServiceName && other.Task.Assignment.Slot == task.Slot);

    /// <summary>After a failed stop, the container's state is unknown until the runtime responds again.</summary>
    private static bool MayRun(TaskAndContainer other)
    {
        var (task, seen) = other;
        var hasEnded = task.Status.State.IsTerminal();
        if (!task.Dropped && !hasEnded)
            return false;
        if (seen is not InspectResult.NotInspected)
            return seen.AnyRunning;
        return task is { Stopped: false, ContainerId.Length: > 0 } && (!hasEnded || task.Failures > 0);
    }
}
