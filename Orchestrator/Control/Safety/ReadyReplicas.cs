using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Safety;

/// <summary>Counts a service's replicas (slots) that have a ready task, for its disruption budget.</summary>
internal sealed class ReadyReplicas
{
    private readonly Dictionary<TaskSlot, List<ServiceTask>> _ready = [];

    public ReadyReplicas(StateSnapshot state, Service service, Func<ServiceTask, bool> isReady)
    {
        var slots = new HashSet<TaskSlot>();
        foreach (var task in state.TasksOf(service.Id).Values)
        {
            var isDesired = task.IsDesiredToRun();
            if (!isDesired && !IsDrainedGlobalTaskWithData(state, task) && !IsEvictedGlobalTask(state, task))
                continue;
            slots.Add(task.SlotKey);
            // The status of a task on an unresponsive node may be outdated.
            if (!isReady(task) || state.Node(task.NodeId!.Value) is not { IsReady: true })
                IsInterruptedByVolumeOperation |= isDesired && VolumeLocks.IsStoppedByLock(state, task);
            else if (!_ready.TryAdd(task.SlotKey, [task]))
                _ready[task.SlotKey].Add(task);
        }
        var replicas = service.Spec.Mode.IsGlobal ? 0 : (int)Math.Min(state.ReplicasOf(service), int.MaxValue);
        Expected = Math.Max(replicas, slots.Count);
    }

    public int Expected { get; }

    public int Unavailable => Expected - _ready.Count;

    /// <summary>A replica is unavailable because of a backup, restore or move of its volume.</summary>
    public bool IsInterruptedByVolumeOperation { get; }

    public IEnumerable<ServiceTask> Tasks => _ready.Values.SelectMany(slot => slot);

    public bool IsReady(TaskSlot slot) => _ready.ContainsKey(slot);

    public bool IsReadyWithout(TaskSlot slot, IReadOnlySet<TaskId> stopped) =>
        _ready.TryGetValue(slot, out var tasks) && tasks.Exists(task => !stopped.Contains(task.Id));

    public void Remove(ServiceTask task)
    {
        if (!_ready.TryGetValue(task.SlotKey, out var tasks))
            return;
        tasks.RemoveAll(other => other.Id == task.Id);
        if (tasks.Count == 0)
            _ready.Remove(task.SlotKey);
    }

    /// <summary>A global task evicted by an update or a constraint counts as unavailable until it has ended.</summary>
    private static bool IsEvictedGlobalTask(StateSnapshot state, ServiceTask task) =>
        task is { PinnedNode: not null, Eviction.Cause: StopCause.Update or StopCause.Constraints }
        && RollingUpdate.IsStopping(state, task); // only the tasks of global services have a PinnedNode

    /// <summary>A global service normally needs no task on a drained node. But if the task has local data that
    /// cannot fail over to another node, its replica counts as unavailable.</summary>
    private static bool IsDrainedGlobalTaskWithData(StateSnapshot state, ServiceTask task) =>
        state.Node(task.PinnedNode) is { Spec.Availability: Availability.Drain }
        && DisruptionCheck.HasBudget(state, task) && VolumeFailover.IsPinnedByData(state, task);
}
