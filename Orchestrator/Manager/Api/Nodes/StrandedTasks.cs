using Orchestrator.Control.Nodes;

namespace Orchestrator.Manager.Api.Nodes;

/// <summary>Warns about tasks that have no eligible node after a node update. Pure.</summary>
internal static class StrandedTasks
{
    /// <param name="state">the state of all namespaces after the update</param>
    /// <param name="tasks">the tasks that ran on the node before the update</param>
    public static IReadOnlyList<string> WarningsFor(StateSnapshot state, IEnumerable<ServiceTask> tasks)
    {
        var warnings = new List<string>();
        foreach (var task in tasks.Where(task => state.Service(task.ServiceId) is not null)
            .DistinctBy(task => task.ServiceId))
        {
            if (TasksToEvict.UnmetConstraint(state, task) is not { } unmet || TasksToEvict.HasOtherNode(state, task))
                continue;
            var spec = state.SpecOf(task);
            var outcome = TasksToEvict.IsKept(state, task) ? "keep running until one can" : "stop";
            warnings.Add($"{unmet}, and no other node can run the tasks of service "
                + $"{Namespaces.Qualify(spec.Namespace, spec.Name)}, so they {outcome}");
        }
        return warnings;
    }
}
