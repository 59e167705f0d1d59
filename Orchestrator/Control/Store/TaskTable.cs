using System.Runtime.InteropServices;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Store;

/// <summary>Builds the next state snapshot's task table, and updates the task indexes by node and by service.</summary>
/// <remarks>A task's grant lists what the scheduler allocated to it: resource units, ports and shared tasks.</remarks>
public sealed class TaskTable(StateSnapshot state, ServiceContents contents)
{
    private readonly SortedMapBuilder<ServiceTask> _all = state.Tasks.ToBuilder();
    private readonly SortedMapBuilder<ServiceTask> _unplaced = state.Unplaced.ToBuilder();
    private readonly GroupedMapBuilder<ServiceTask> _byNode = new(state.ByNode);
    private readonly GroupedMapBuilder<ServiceTask> _dependents = new(state.DependentTasks);
    private readonly Dictionary<string, NodeUsage> _usage = new(StringComparer.Ordinal);
    private readonly ReservationTable _reservations = new(state.Reservations);

    public SortedMap<ServiceTask> All => _all.ToImmutable();

    public SortedMap<ServiceTask> Unplaced => _unplaced.ToImmutable();

    public SortedMap<SortedMap<ServiceTask>> ByNode => _byNode.ToImmutable();

    /// <summary>By task ID: the tasks that share its network or volumes, as with <c>--volumes-from</c>.</summary>
    public SortedMap<SortedMap<ServiceTask>> DependentTasks => _dependents.ToImmutable();

    public SortedMap<NodeUsage> Usage
    {
        get
        {
            var usage = state.Usage.ToBuilder();
            foreach (var (node, used) in _usage)
                if (used.Tasks == 0)
                    usage.Remove(node);
                else
                    usage[node] = used;
            return usage.ToImmutable();
        }
    }

    public SortedMap<ReservedAmount> Reservations => _reservations.ToImmutable();

    public ServiceTask? Find(string key) => _all.GetValueOrDefault(key);

    /// <param name="old">the stored task; null if it is new</param>
    internal void Put(ServiceTask? old, ServiceTask task, ServiceContentBuilder content)
    {
        if (old?.NodeId is { } oldNode && oldNode != task.NodeId)
            _byNode.Open(oldNode.Value).Remove(old.Key);
        if (old is null || UsageInputsOf(old) != UsageInputsOf(task) || !ReferenceEquals(old.Grant, task.Grant)
            || !old.Status.Ports.AsSpan().SequenceEqual(task.Status.Ports.AsSpan()))
        {
            AddUsage(old, content, -1);
            AddUsage(task, content, +1);
        }
        _reservations.Replace(old, task, content.Revisions);
        _all[task.Key] = task;
        content.Tasks[task.Key] = task;
        if (task.NodeId is { } node)
            _byNode.Open(node.Value)[task.Key] = task;
        if (IsUnplaced(task))
            _unplaced[StateSnapshot.UnplacedKey(task)] = task;
        else if (old is not null && IsUnplaced(old))
            _unplaced.Remove(StateSnapshot.UnplacedKey(task));
        if (HasFailed(task))
            content.Failed[task.Key] = task;
        PutDependent(old, task);
    }

    public bool Remove(ServiceTask task)
    {
        var content = contents[task.ServiceId];
        AddUsage(task, content, -1);
        _reservations.Replace(task, null, content.Revisions);
        content.Tasks.Remove(task.Key);
        if (HasFailed(task))
            content.Failed.Remove(task.Key);
        if (IsUnplaced(task))
            _unplaced.Remove(StateSnapshot.UnplacedKey(task));
        if (task.NodeId is { } node)
            _byNode.Open(node.Value).Remove(task.Key);
        RemoveDependent(task);
        return _all.Remove(task.Key);
    }

    /// <summary>Standalone containers count against their node like tasks.</summary>
    public void AddUsage(StandaloneContainer? container, int sign)
    {
        if (container is null)
            return;
        ref var usage = ref CollectionsMarshal.GetValueRefOrAddDefault(_usage, container.NodeId.Value, out _);
        usage = (usage ?? state.UsageOf(container.NodeId)).With(container, sign);
    }

    private void PutDependent(ServiceTask? old, ServiceTask task)
    {
        if (!ReferenceEquals(old?.Grant, task.Grant) || !OccupiesNode(task))
            RemoveDependent(old);
        if (task.Grant is { Shared.IsEmpty: false } grant && OccupiesNode(task))
            foreach (var shared in grant.Shared)
                _dependents.Open(shared.TaskId.Value)[task.Key] = task;
    }

    private void RemoveDependent(ServiceTask? task)
    {
        if (task?.Grant is { Shared.IsEmpty: false } grant)
            foreach (var shared in grant.Shared)
                _dependents.Open(shared.TaskId.Value).Remove(task.Key);
    }

    public static bool IsUnplaced(ServiceTask task) =>
        task.NodeId is null && !task.Status.State.IsTerminal() && task.Desired <= TaskState.Complete;

    /// <summary>Both states are terminal, so an update never has to remove a task from the failed tasks.</summary>
    private static bool HasFailed(ServiceTask task) =>
        task.NodeId is not null && task.Status.State is TaskState.Failed or TaskState.Rejected;

    private static (NodeId? Node, bool HoldsResources, ulong Revision) UsageInputsOf(ServiceTask task) =>
        (task.NodeId, task.Status.State.HoldsResources(), task.Revision);

    public static bool OccupiesNode(ServiceTask task) =>
        task.NodeId is not null && task.Status.State.HoldsResources();

    private void AddUsage(ServiceTask? task, ServiceContentBuilder content, int sign)
    {
        if (task is null || !OccupiesNode(task))
            return;
        var node = task.NodeId!.Value;
        ref var usage = ref CollectionsMarshal.GetValueRefOrAddDefault(_usage, node.Value, out _);
        usage = (usage ?? state.UsageOf(node)).WithTask(content.Revisions.Find(task.Revision)!.Spec, task, sign);
        content.CountPlaced(node.Value, sign);
    }
}
