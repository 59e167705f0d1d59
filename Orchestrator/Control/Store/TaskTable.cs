using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Store;

/// <summary>Builds the next state snapshot's task table, and updates the task indexes by node and by service.</summary>
public sealed class TaskTable(StateSnapshot state)
{
    private readonly SortedMapBuilder<ServiceTask> _all = state.Tasks.ToBuilder();
    private readonly SortedMapBuilder<ServiceTask> _unscheduled = state.Unscheduled.ToBuilder();
    private readonly SortedMapBuilder<ServiceTask> _withClaim = state.TasksWithClaim.ToBuilder();
    private readonly GroupedMapBuilder<ServiceTask> _byNode = new(state.ByNode);
    private readonly GroupedMapBuilder<ServiceTask> _dependents = new(state.DependentTasks);
    private readonly Dictionary<string, NodeAllocation> _allocated = new(StringComparer.Ordinal);
    private readonly ReservationTable _reservations = new(state.Reservations);

    public SortedMap<ServiceTask> All => _all.ToImmutable();

    public SortedMap<ServiceTask> Unscheduled => _unscheduled.ToImmutable();

    public SortedMap<ServiceTask> WithClaim => _withClaim.ToImmutable();

    public SortedMap<SortedMap<ServiceTask>> ByNode => _byNode.ToImmutable();

    /// <summary>By task ID: the tasks that share its network or volumes, as with <c>--volumes-from</c>.</summary>
    public SortedMap<SortedMap<ServiceTask>> DependentTasks => _dependents.ToImmutable();

    public SortedMap<NodeAllocation> Allocated
    {
        get
        {
            var allocated = state.AllocatedByNode.ToBuilder();
            foreach (var (node, used) in _allocated)
                if (used.Tasks == 0)
                    allocated.Remove(node);
                else
                    allocated[node] = used;
            return allocated.ToImmutable();
        }
    }

    public SortedMap<ReservedAmount> Reservations => _reservations.ToImmutable();

    public ServiceTask? Find(string key) => _all.GetValueOrDefault(key);

    /// <param name="old">the stored task; null if it is new</param>
    internal void Put(ServiceTask? old, ServiceTask task, ServiceObjectsBuilder objects)
    {
        if (old?.NodeId is { } oldNode && oldNode != task.NodeId)
            _byNode.Open(oldNode.Value).Remove(old.Key);
        if (old is null || !ReservesSame(old, task))
        {
            AddToNodeTotals(old, objects, -1);
            AddToNodeTotals(task, objects, +1);
        }
        _reservations.Replace(old, task, objects.Revisions);
        _all[task.Key] = task;
        objects.Tasks[task.Key] = task;
        if (task.NodeId is { } node)
            _byNode.Open(node.Value)[task.Key] = task;
        if (IsUnscheduled(task))
            _unscheduled[StateSnapshot.UnscheduledKey(task)] = task;
        else if (old is not null && IsUnscheduled(old))
            _unscheduled.Remove(StateSnapshot.UnscheduledKey(task));
        if (HasFailed(task))
            objects.Failed[task.Key] = task;
        if (task.Status.Claim is not null)
            _withClaim[task.Key] = task;
        else if (old?.Status.Claim is not null)
            _withClaim.Remove(task.Key);
        PutDependent(old, task);
    }

    internal void Remove(ServiceTask task, ServiceObjectsBuilder objects)
    {
        AddToNodeTotals(task, objects, -1);
        _reservations.Replace(task, null, objects.Revisions);
        objects.Tasks.Remove(task.Key);
        if (HasFailed(task))
            objects.Failed.Remove(task.Key);
        if (task.Status.Claim is not null)
            _withClaim.Remove(task.Key);
        if (IsUnscheduled(task))
            _unscheduled.Remove(StateSnapshot.UnscheduledKey(task));
        if (task.NodeId is { } node)
            _byNode.Open(node.Value).Remove(task.Key);
        RemoveDependent(task);
        _all.Remove(task.Key);
    }

    /// <summary>Standalone containers count against their node like tasks.</summary>
    public void AddToNodeTotals(StandaloneContainer container, int sign)
    {
        ref var allocated = ref _allocated.Entry(container.NodeId.Value);
        allocated = (allocated ?? state.AllocatedOn(container.NodeId)).With(container, sign);
    }

    private void PutDependent(ServiceTask? old, ServiceTask task)
    {
        if (!ReferenceEquals(old?.Allocation, task.Allocation) || !OccupiesNode(task))
            RemoveDependent(old);
        if (task.Allocation is { Shared.IsEmpty: false } allocation && OccupiesNode(task))
            foreach (var shared in allocation.Shared)
                _dependents.Open(shared.TaskId.Value)[task.Key] = task;
    }

    private void RemoveDependent(ServiceTask? task)
    {
        if (task?.Allocation is { Shared.IsEmpty: false } allocation)
            foreach (var shared in allocation.Shared)
                _dependents.Open(shared.TaskId.Value).Remove(task.Key);
    }

    public static bool IsUnscheduled(ServiceTask task) =>
        task.NodeId is null && !task.Status.State.IsTerminal() && task.IsDesiredToRun();

    /// <summary>Both states are terminal, so an update never has to remove a task from the failed tasks.</summary>
    private static bool HasFailed(ServiceTask task) =>
        task.NodeId is not null && task.Status.State is TaskState.Failed or TaskState.Rejected;

    /// <summary>Whether both versions of a task add the same to their node's totals.</summary>
    private static bool ReservesSame(ServiceTask old, ServiceTask task) =>
        old.NodeId == task.NodeId && old.Revision == task.Revision
        && old.Status.State.HoldsResources() == task.Status.State.HoldsResources()
        && ReferenceEquals(old.Allocation, task.Allocation)
        && old.Status.Ports.AsSpan().SequenceEqual(task.Status.Ports.AsSpan());

    public static bool OccupiesNode(ServiceTask task) =>
        task.NodeId is not null && task.Status.State.HoldsResources();

    private void AddToNodeTotals(ServiceTask? task, ServiceObjectsBuilder objects, int sign)
    {
        if (task is null || !OccupiesNode(task))
            return;
        var node = task.NodeId!.Value;
        ref var allocated = ref _allocated.Entry(node.Value);
        allocated = (allocated ?? state.AllocatedOn(node))
            .WithTask(objects.Revisions.Find(task.Revision)!.Spec, task, sign);
        objects.CountPlaced(node.Value, sign);
    }
}
