namespace Orchestrator.Control.Scheduling.Preemption;

/// <summary>The candidates for preemption: the tasks that hold resources on each node, loaded on demand.</summary>
internal sealed class PlacedTaskCache(StateSnapshot state)
{
    private readonly Dictionary<string, PlacedTask[]> _byNode = new(StringComparer.Ordinal);
    private readonly Dictionary<ServiceId, int?> _priorities = [];

    /// <summary>Lowest priority first, then youngest. Excludes tasks placed in this scheduler cycle.</summary>
    public PlacedTask[] Of(Node node) => _byNode.Entry(node.Key) ??= Read(node);

    /// <summary>Marks the victims as evicted, so their resources count as free soon.</summary>
    public void MarkStopping(Node node, ImmutableArray<PlacedTask> victims, Func<ServiceTask, ServiceTask> evict) =>
        _byNode[node.Key] = [.. Of(node).Select(placed => victims.Contains(placed)
            ? placed with { Record = evict(placed.Record) }
            : placed)];

    private PlacedTask[] Read(Node node)
    {
        var placedTasks = new List<PlacedTask>();
        foreach (var task in state.TasksOn(node.Id).Values)
            if (task.Status.State.HoldsResources())
                placedTasks.Add(PlacedTask.Of(state, task, PriorityOf));
        placedTasks.Sort(PlacedTask.Compare);
        return [.. placedTasks];
    }

    private int PriorityOf(ServiceTask task) => _priorities.Entry(task.ServiceId) ??= Priority.Of(state, task).Level;
}
