using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling;

/// <summary>Keeps the reservations and host ports of a task that an update, backup, restore or volume move has stopped,
/// until its replacement is placed. A task's dependencies are the tasks whose network or volumes it shares.</summary>
/// <remarks>Each scheduling cycle derives the reservations from the state, and uses them in this order:
/// 1. <see cref="AddTo"/> counts all reservations as allocated on their nodes.
/// 2. Before each batch of tasks, <see cref="ReleaseFor"/> frees the reservations that the batch may use.
/// 3. <see cref="MarkPlaced"/> records the placed tasks. The next release restores the unused reservations.</remarks>
internal sealed class RetainedResources
{
    private readonly StateSnapshot _state;
    private readonly CandidateTable _table;

    /// <summary>Keyed by the service whose tasks may use the resources.</summary>
    private readonly Dictionary<ServiceId, List<Reservation>> _byService = [];

    private readonly List<Reservation> _releasedForBatch = [];
    private readonly HashSet<TaskId> _placedTasks = [];

    private RetainedResources(StateSnapshot state, CandidateTable table) => (_state, _table) = (state, table);

    public bool IsEmpty => _byService.Count == 0;

    public static RetainedResources AddTo(CandidateTable table, StateSnapshot state)
    {
        var retained = new RetainedResources(state.AllNamespaces, table);
        retained.ReserveAll();
        return retained;
    }

    /// <returns>the task that this unscheduled task replaces, if an update or a volume lock has stopped that task or
    /// one of its dependencies; otherwise null</returns>
    public static ServiceTask? PredecessorOf(StateSnapshot state, ServiceTask task)
    {
        if (task is not { NodeId: null, Run: 0, Restart: { } restart } // a job's task has Run > 0
            || state.Task(restart.Replaces) is not { NodeId: not null, Desired: TaskState.Shutdown } replaced)
            return null;
        foreach (var related in DisruptionCheck.WithDependencies(state, replaced)) // begins with the task itself
        {
            var nextRevision =
                related.Id == replaced.Id ? task.Revision : state.Service(related.ServiceId)?.TemplateRevision;
            var isStoppedByUpdate = nextRevision is not null && nextRevision != related.Revision
                && related is { Eviction: null, Desired: TaskState.Shutdown };
            if (isStoppedByUpdate || VolumeLocks.EvictedByLock(related)) // evicted for a backup, restore or move
                return replaced;
        }
        return null;
    }

    public void ReleaseFor(ServiceId service, Func<ServiceTask, bool> isInNextBatch)
    {
        foreach (var retained in _releasedForBatch.Where(item => !_placedTasks.Contains(item.Replacement.Id)))
            SetReserved(retained, true);
        _releasedForBatch.Clear();
        foreach (var retained in _byService.GetValueOrDefault(service) ?? [])
        {
            if (!retained.IsReserved || retained.Replacement.NodeId is not null || !isInNextBatch(retained.Replacement))
                continue;
            SetReserved(retained, false);
            _releasedForBatch.Add(retained);
        }
    }

    public void MarkPlaced(ServiceTask task)
    {
        if (_releasedForBatch.Count > 0)
            _placedTasks.Add(task.Id);
    }

    /// <summary>Counts the stopped tasks toward their service's per-node replica limit and anti-affinity.</summary>
    public void CountTasksIn(TaskGroupContext group)
    {
        if (!_byService.TryGetValue(group.Request.Service, out var reservations))
            return;
        foreach (var reservation in reservations)
            if (reservation.IsReserved && reservation.Replacement.ServiceId == group.Request.Service)
                group.AddReservation(reservation.Node); // counts as one of the service's tasks on that node
    }

    private void ReserveAll()
    {
        var stored = _state.All(StoredKinds.VolumeMoves);
        List<VolumeMove> moves = stored.IsEmpty ? [] : [.. stored.Values.Where(KeepsTasksDown)];
        // A moving task that has not ended has no replacement yet, so it stands in for one on the target node.
        foreach (var move in moves.Where(move => move.IsBeforeCutover))
            foreach (var task in _state.TasksOn(move.Source).Values)
                if (task.Status.State.HoldsResources() && IsMovedBy(move, task))
                    Reserve(replacement: task, stopped: task, move.Target);
        foreach (var task in _state.UnscheduledTasks)
        {
            if (task.Restart is null || PredecessorOf(_state, task) is not { } old || !old.Status.State.IsTerminal())
                continue;
            var move = moves.Find(candidate => IsMovedBy(candidate, old));
            if (move is not null)
                Reserve(replacement: task, stopped: old, move.Target);
            // A move that fails before its cutover (the switch to the target node) returns the task to the old node.
            if (move is null || move.IsBeforeCutover)
                Reserve(replacement: task, stopped: old, old.NodeId);
        }
    }

    /// <summary>A move keeps its tasks down from when it locks the source volume until they start on the target.
    /// The lock is tested instead of the phase because of dry runs, which check whether the tasks fit on the target. A
    /// dry run unlocks the volume and counts the tasks' resources itself, so they must not be reserved too.</summary>
    private bool KeepsTasksDown(VolumeMove move) => move.Phase == VolumeMovePhase.Starting
        || (move.IsBeforeCutover && _state.VolumesOn(move.Source).Any(
            copy => copy is { IsActive: true, Lock.StopsTasks: true } && copy.Lock.Operation == move.Id));

    private bool IsMovedBy(VolumeMove move, ServiceTask task) => task.NodeId == move.Source
        && DisruptionCheck.WithDependencies(_state, task).SelectMany(related => VolumeMounts.Of(_state, related))
            .Any(mount => move.Volumes.Contains(mount.Name));

    private void Reserve(ServiceTask replacement, ServiceTask stopped, NodeId? nodeId)
    {
        if (nodeId is null || _table.Find(nodeId.Value.Value) is not { } node
            || !NodeEligibility.Allows(node.Node, _state.SpecOf(replacement)))
            return;
        var retained = new Reservation(replacement, stopped, node);
        SetReserved(retained, true);
        // Also listed under the services that the task depends on, so that its resources never block their placement.
        foreach (var related in DisruptionCheck.WithDependencies(_state, stopped))
            if (!_byService.TryAdd(related.ServiceId, [retained]))
                _byService[related.ServiceId].Add(retained);
    }

    private void SetReserved(Reservation reservation, bool isReserved)
    {
        var (_, stopped, node) = reservation;
        reservation.IsReserved = isReserved;
        node.Allocated = node.Allocated.WithTask(_state.SpecOf(stopped), stopped, isReserved ? +1 : -1);
        _table.ChangeLog.Add(node.Index); // marks the node as changed
    }

    private sealed record Reservation(ServiceTask Replacement, ServiceTask Stopped, Candidate Node)
    {
        public bool IsReserved { get; set; }
    }
}
