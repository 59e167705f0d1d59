using Orchestrator.Core.Primitives.Collections;
using TaskMap = Orchestrator.Core.Primitives.Collections.SortedMap<Orchestrator.Core.Model.ServiceTask>;

namespace Orchestrator.Control.Store;

/// <summary>The revisions and tasks of one service. They may outlive the service.</summary>
public sealed record ServiceObjects
{
    public static ServiceObjects None { get; } = new();

    internal RevisionList Revisions { get; init; } = RevisionList.Empty;

    public TaskMap Tasks { get; init; } = TaskMap.Empty;

    /// <summary>Tasks that failed on a node or were rejected there.</summary>
    public TaskMap Failed { get; init; } = TaskMap.Empty;

    /// <summary>Counts of resource-holding tasks, by node ID. Null while there are few enough tasks to scan.</summary>
    public SortedMap<int>? Placed { get; init; }

    /// <summary>Counts of resource-holding tasks per node. A node may appear more than once.</summary>
    public IEnumerable<KeyValuePair<string, int>> PlacedTasks() => Placed ?? EachPlaced();

    private IEnumerable<KeyValuePair<string, int>> EachPlaced()
    {
        foreach (var task in Tasks.Values)
            if (TaskTable.OccupiesNode(task))
                yield return KeyValuePair.Create(task.NodeId!.Value.Value, 1);
    }
}

internal sealed class ServiceObjectsBuilder(ServiceObjects objects)
{
    /// <summary>Above this many tasks, per-node counts are maintained. An empirical value.</summary>
    private const int MaxScanned = 32;

    private SortedMapBuilder<ServiceTask>? _tasks;
    private SortedMapBuilder<ServiceTask>? _failed;
    private SortedMapBuilder<int>? _placed = objects.Placed?.ToBuilder();

    public RevisionList Revisions { get; set; } = objects.Revisions;

    public SortedMapBuilder<ServiceTask> Tasks => _tasks ??= objects.Tasks.ToBuilder();

    public SortedMapBuilder<ServiceTask> Failed => _failed ??= objects.Failed.ToBuilder();

    public bool IsEmpty => (_tasks?.Count ?? objects.Tasks.Count) == 0 && Revisions.All.IsEmpty;

    /// <param name="change">the change in the number of tasks that hold resources on the node</param>
    public void CountPlaced(string node, int change)
    {
        if (_placed is null)
            return;
        var count = _placed.GetValueOrDefault(node) + change;
        Invariant.Require(count >= 0, "a service's task count on a node is never negative");
        if (count == 0)
            _placed.Remove(node);
        else
            _placed[node] = count;
    }

    public ServiceObjects ToImmutable()
    {
        var next = new ServiceObjects
        {
            Revisions = Revisions,
            Tasks = _tasks?.ToImmutable() ?? objects.Tasks,
            Failed = _failed?.ToImmutable() ?? objects.Failed,
        };
        if (next.Tasks.Count <= MaxScanned)
            return next;
        if (_placed is null)
        {
            _placed = SortedMap<int>.Empty.ToBuilder();
            foreach (var (node, count) in next.PlacedTasks())
                CountPlaced(node, count);
        }
        return next with { Placed = _placed.ToImmutable() };
    }
}

/// <param name="changes">an upper bound on the number of changes</param>
public sealed class ServiceObjectIndex(SortedMap<ServiceObjects> byService, int changes)
{
    private readonly SortedMapBuilder<ServiceObjects> _byService = byService.ToBuilder();
    private readonly Dictionary<string, ServiceObjectsBuilder> _builders = new(changes, StringComparer.Ordinal);

    internal ServiceObjectsBuilder this[ServiceId service] =>
        _builders.Entry(service.Value) ??= new(_byService.GetValueOrDefault(service.Value, ServiceObjects.None));

    public SortedMap<ServiceObjects> ToImmutable()
    {
        foreach (var (service, builder) in _builders)
            if (builder.IsEmpty)
                _byService.Remove(service);
            else
                _byService[service] = builder.ToImmutable();
        return _byService.ToImmutable();
    }
}
