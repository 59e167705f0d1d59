using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling;

/// <summary>Keeps the reservations and host ports of a task that an update, backup, restore or volume move has stopped,
/// until its replacement is placed. They are derived from the state, and count as node usage for one scheduling run.
/// A task depends on the tasks whose network or volumes it shares, as with <c>network_mode: service:NAME</c>.</summary>
internal sealed class RetainedResources
{
    private readonly StateSnapshot _state;
    private readonly CandidateTable _table;

    /// <summary>Keyed by the service whose tasks may use the resources.</summary>
    private readonly Dictionary<ServiceId, List<Reservation>> _byService = [];

    private readonly List<Reservation> _released = [];
    private readonly HashSet<TaskId> _placed = [];

    private RetainedResources(StateSnapshot state, CandidateTable table) => (_state, _table) = (state, table);

    public bool IsEmpty => _byService.Count == 0;

    public static RetainedResources AddTo(CandidateTable table, StateSnapshot state)
    {
        var retained = new RetainedResources(state.AllNamespaces, table);
        retained.ReserveAll();
        return retained;
    }

    /// <returns>the stopped task whose resources this unplaced task may take over; null if there is none</returns>
    public static ServiceTask? PredecessorOf(StateSnapshot state, ServiceTask task)
    {
        if (task is not { NodeId: null, Run: 0, Restart: { } restart } // a job's task has Run > 0
            || state.Task(restart.Replaces) is not { NodeId: not null, Desired: TaskState.Shutdown } old)
            return null;
        foreach (var stopped in DisruptionCheck.WithDependencies(state, old))
        {
            var nextRevision =
                stopped.Id == old.Id ? task.Revision : state.Service(stopped.ServiceId)?.TemplateRevision;
            var isStoppedByUpdate = nextRevision is not null && nextRevision != stopped.Revision
                && stopped is { Eviction: null, Desired: TaskState.Shutdown };
            if (isStoppedByUpdate || VolumeLocks.EvictedByLock(stopped)) // evicted for a backup, restore or move
                return old;
        }
        return null;
    }

    /// <summary>Releases a service's retained resources so that its tasks can be placed on them. Resources that the
    /// previous call released, and that no task took, are reserved again.</summary>
    /// <param name="isNext">selects the replacement tasks that are about to be placed</param>
    public void ReleaseFor(ServiceId service, Func<ServiceTask, bool> isNext)
    {
        foreach (var retained in _released.Where(item => !_placed.Contains(item.Replacement.Id)))
            SetReserved(retained, true);
        _released.Clear();
        foreach (var retained in _byService.GetValueOrDefault(service) ?? [])
        {
            if (!retained.IsReserved || retained.Replacement.NodeId is not null || !isNext(retained.Replacement))
                continue;
            SetReserved(retained, false);
            _released.Add(retained);
        }
    }

    public void MarkPlaced(ServiceTask task)
    {
        if (_released.Count > 0)
            _placed.Add(task.Id);
    }

    /// <summary>Counts the stopped tasks toward their service's per-node replica limit and anti-affinity.</summary>
    public void CountTasksIn(TaskGroupContext group)
    {
        if (!_byService.TryGetValue(group.Request.Service, out var reservations))
            return;
        foreach (var reservation in reservations)
            if (reservation.IsReserved && reservation.Replacement.ServiceId == group.Request.Service)
                group.AddReservation(reservation.Node);
    }

    private void ReserveAll()
    {
        var stored = _state.All(StoredKinds.VolumeMoves);
        List<VolumeMove> moves = stored.IsEmpty ? [] : [.. stored.Values.Where(IsStoppingTasks)];
        // A moving task that has not ended yet also needs resources on the target node.
        foreach (var move in moves.Where(move => move.IsBeforeCutover))
            foreach (var task in _state.TasksOn(move.Source).Values)
                if (task.Status.State.HoldsResources() && IsMovedBy(move, task))
                    Reserve(task, task, move.Target);
        foreach (var task in _state.UnscheduledTasks)
        {
            if (task.Restart is null || PredecessorOf(_state, task) is not { } old || !old.Status.State.IsTerminal())
                continue;
            var move = moves.Find(candidate => IsMovedBy(candidate, old));
            Reserve(task, old, move?.Target);
            // Before the cutover, a failed move returns the task to its source node, so reserve resources there too.
            if (move is null || move.IsBeforeCutover)
                Reserve(task, old, old.NodeId);
        }
    }

    /// <summary>Whether the move keeps its tasks stopped. The phase alone does not show this: a dry run of the cutover
    /// releases the source volume's lock without changing the phase, and counts the tasks' resources itself.</summary>
    private bool IsStoppingTasks(VolumeMove move) => move.Phase == VolumeMovePhase.Starting
        || (move.IsBeforeCutover && _state.VolumesOn(move.Source).Any(
            copy => copy is { IsActive: true, Lock.StopsTasks: true } && copy.Lock.Operation == move.Id));

    private bool IsMovedBy(VolumeMove move, ServiceTask task) => task.NodeId == move.Source
        && DisruptionCheck.WithDependencies(_state, task).SelectMany(related => VolumeMounts.Of(_state, related))
            .Any(mount => move.Volumes.Contains(mount.Name));

    private void Reserve(ServiceTask task, ServiceTask stopped, NodeId? id)
    {
        if (id is null || _table.Find(id.Value.Value) is not { } node
            || !NodeEligibility.Allows(node.Node, _state.SpecOf(task)))
            return;
        var retained = new Reservation(task, stopped, node);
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

    /// <param name="Replacement">the new task; during a move, the old task itself until it has ended</param>
    private sealed record Reservation(ServiceTask Replacement, ServiceTask Stopped, Candidate Node)
    {
        public bool IsReserved { get; set; }
    }
}
