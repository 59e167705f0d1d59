using Orchestrator.Control.Store;

namespace Orchestrator.Control.Scheduling.Preemption;

/// <summary>The candidates for preemption: the tasks that hold resources on each node, loaded on demand.</summary>
internal sealed class NodeOccupants(StateSnapshot state)
{
    private readonly Dictionary<string, ImmutableArray<Occupant>> _byNode = new(StringComparer.Ordinal);
    private readonly Dictionary<ServiceId, int> _priorities = [];

    /// <summary>Lowest priority first, then youngest. Excludes tasks placed in this scheduler pass.</summary>
    public ImmutableArray<Occupant> Of(Node node)
    {
        if (!_byNode.TryGetValue(node.Key, out var occupants))
            _byNode.Add(node.Key, occupants = Read(node));
        return occupants;
    }

    /// <summary>Marks occupants as evicted, so their resources count as free soon.</summary>
    public void MarkLeaving(Node node, ImmutableArray<Occupant> leaving, Func<ServiceTask, ServiceTask> evict) =>
        _byNode[node.Key] = [.. Of(node).Select(occupant => leaving.Contains(occupant)
            ? occupant with { Holder = evict(occupant.Holder) }
            : occupant)];

    private ImmutableArray<Occupant> Read(Node node)
    {
        var occupants = new List<Occupant>();
        foreach (var task in state.TasksOn(node.Id).Values)
            if (task.Status.State.HoldsResources())
                occupants.Add(Occupant.Of(state, task, PriorityOf));
        occupants.Sort(Occupant.Compare);
        return [.. occupants];
    }

    private int PriorityOf(ServiceTask task)
    {
        if (!_priorities.TryGetValue(task.ServiceId, out var level))
            _priorities.Add(task.ServiceId, level = Priority.Of(state, task).Level);
        return level;
    }
}
