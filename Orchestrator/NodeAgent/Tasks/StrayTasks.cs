namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// The managers do not wait for a task that they know as ended, or have forgotten. Its container may run nevertheless:
/// after <c>docker restart</c>, a restore of the cluster, or when the node was given up. Pure.
/// </summary>
internal static class StrayTasks
{
    /// <summary>The task is a writer, and must not start before such a predecessor has stopped.</summary>
    /// <param name="others">the tasks of the node</param>
    public static bool Block(IEnumerable<TaskAndContainer> others, Assignment task) =>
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
        if (seen is not ContainerFinding.NotLooked)
            return seen.AnyRuns;
        return task is { Stopped: false, ContainerId.Length: > 0 } && (!hasEnded || task.Failures > 0);
    }
}
