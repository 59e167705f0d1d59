using Orchestrator.Core.Options;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>At a host's shutdown, a task stops after the local tasks that depend on it, which may still have to save
/// their work. Pure.</summary>
internal static class ShutdownOrder
{
    /// <summary>Leaves the dependencies two thirds of the 15 minutes that systemd waits.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(5);

    /// <param name="running">all tasks that have not ended, including those that are stopping</param>
    /// <returns>the tasks that should begin to stop now</returns>
    public static HashSet<TaskId> Due(IReadOnlyCollection<Assignment> running, TimeSpan elapsed)
    {
        var awaited = running.SelectMany(task => ServiceOptions.DependsOn.Read(task.ServiceLabels)
            .Select(dependency => (task.Namespace, dependency.Service))).ToHashSet();
        var waiting = running.Where(task => task.Desired < TaskState.Shutdown).ToList();
        var free = waiting.FindAll(task =>
            !awaited.Contains((task.Namespace, task.ServiceName))
            && !awaited.Contains((task.Namespace, task.ServiceId.Value)));
        var hasCycle = free.Count == 0 && waiting.Count == running.Count;
        return [.. (hasCycle || elapsed >= MaxWait ? waiting : free).Select(task => task.TaskId)];
    }
}
