using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling;

/// <summary>Keeps the reservations and host ports of a task that an update, backup, restore or volume move has stopped,
/// until its replacement is placed. A task's dependencies are the tasks whose network or volumes it shares.</summary>
/// <remarks>Each scheduling cycle derives the reservations from the state, and uses them in this order:
/// 1. <see cref="AddTo"/> counts all reservations as allocated on their nodes.
/// 2. Before a group of tasks is placed, <see cref="Release"/> frees the reservations that the group may use.
/// 3. <see cref="MarkPlaced"/> records the placed tasks.
/// 4. Before the next group, <see cref="RestoreUnused"/> reserves again for the tasks that were not placed.</remarks>
internal sealed class RetainedResources(StateSnapshot state, CandidateTable table)
{
    /// <summary>A reservation is listed under its task's service, and under those of the task's dependencies. They must
    /// be placed on the node first, so the reservation must not block them.</summary>
    private readonly Dictionary<ServiceId, List<Reservation>> _byService = [];

    private readonly List<Reservation> _released = [];
    private readonly HashSet<TaskId> _placedTasks = [];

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
        if (task.IsOfJob() || task.NodeId is not null
            || state.ReplacedTaskOf(task) is not { NodeId: not null, Desired: TaskState.Shutdown } replaced)
            return null;
        if (IsStoppedByUpdateOrLock(replaced, task.Revision))
            return replaced;
        foreach (var dependency in DisruptionCheck.WithDependencies(state, replaced).Skip(1)) // the first is the task
            if (IsStoppedByUpdateOrLock(dependency, state.Service(dependency.ServiceId)?.TemplateRevision))
                return replaced;
        return null;
    }

    /// <summary>Frees reservations before tasks of the service are placed.</summary>
    /// <param name="mayUse">whether those tasks may use the resources that are kept for the given replacement</param>
    public void Release(ServiceId service, Func<ServiceTask, bool> mayUse)
    {
        foreach (var reservation in _byService.GetValueOrDefault(service) ?? [])
            if (reservation is { IsReserved: true, Replacement: { } replacement } && mayUse(replacement))
            {
                SetReserved(reservation, false);
                _released.Add(reservation);
            }
    }

    public void RestoreUnused()
    {
        foreach (var reservation in _released.Where(released => !_placedTasks.Contains(released.Replacement!.Id)))
            SetReserved(reservation, true);
        _released.Clear();
    }

    public void MarkPlaced(ServiceTask task)
    {
        if (_released.Count > 0) // otherwise RestoreUnused has nothing to look up
            _placedTasks.Add(task.Id);
    }

    /// <summary>Counts the stopped tasks toward their service's per-node replica limit and anti-affinity.</summary>
    public void CountTasksIn(TaskGroupContext group)
    {
        if (!_byService.TryGetValue(group.Request.Service, out var reservations))
            return;
        foreach (var reservation in reservations)
            if (reservation.IsReserved && reservation.Stopped.ServiceId == group.Request.Service)
                group.CountReservedTask(reservation.Node);
    }

    /// <param name="nextRevision">the revision of the task's replacement; null if its service was removed</param>
    private static bool IsStoppedByUpdateOrLock(ServiceTask task, ulong? nextRevision)
    {
        var isUpdated = nextRevision is not null && nextRevision != task.Revision
            && task is { Eviction: null, Desired: TaskState.Shutdown };
        return isUpdated || VolumeLocks.EvictedByLock(task); // a backup, restore or move locks the volume
    }

    private void ReserveAll()
    {
        var stored = state.All(StoredKinds.VolumeMoves);
        List<VolumeMove> moves = stored.IsEmpty ? [] : [.. stored.Values.Where(KeepsTasksDown)];
        foreach (var move in moves.Where(move => move.IsBeforeCutover))
            ReserveForStoppingTasks(move);
        foreach (var task in state.UnscheduledTasks)
            if (PredecessorOf(state, task) is { } stopped && stopped.Status.State.IsTerminal())
                ReserveForReplacement(task, stopped, moves);
    }

    /// <summary>Reserves on the target node for the tasks that a move is still stopping. They have no replacements yet,
    /// so nothing releases these reservations.</summary>
    private void ReserveForStoppingTasks(VolumeMove move)
    {
        foreach (var task in state.TasksOn(move.Source).Values)
            if (task.Status.State.HoldsResources() && IsMovedBy(move, task))
                Reserve(replacement: null, stopped: task, move.Target);
    }

    /// <summary>Reserves on the old node, or on the target of a volume move. Until its cutover (the switch to the
    /// target), a move needs both reservations, because a failure returns the task to the old node.</summary>
    private void ReserveForReplacement(ServiceTask replacement, ServiceTask stopped, List<VolumeMove> moves)
    {
        var move = moves.Find(candidate => IsMovedBy(candidate, stopped));
        if (move is not null)
            Reserve(replacement, stopped, move.Target);
        if (move is null || move.IsBeforeCutover)
            Reserve(replacement, stopped, stopped.NodeId);
    }

    /// <summary>Tasks are down from when the move locks the source volume until they start on the target.</summary>
    /// <remarks>The phase alone is not enough. <c>MoveGroup</c> tests whether the tasks fit on the target by placing
    /// them in a simulated state with the same phase, but without the lock. They must not count twice there.</remarks>
    private bool KeepsTasksDown(VolumeMove move) => move.Phase == VolumeMovePhase.Starting
        || (move.IsBeforeCutover && state.VolumesOn(move.Source).Any(
            copy => copy is { IsActive: true, Lock.StopsTasks: true } && copy.Lock.Operation == move.Id));

    private bool IsMovedBy(VolumeMove move, ServiceTask task) => task.NodeId == move.Source
        && DisruptionCheck.WithDependencies(state, task).SelectMany(one => VolumeMounts.WithPaths(state, one))
            .Any(mount => move.Volumes.Contains(mount.Name));

    private void Reserve(ServiceTask? replacement, ServiceTask stopped, NodeId? nodeId)
    {
        if (table.Find(nodeId) is not { } node
            || !NodeEligibility.Allows(node.Node, state.SpecOf(replacement ?? stopped)))
            return;
        var retained = new Reservation(replacement, stopped, node);
        SetReserved(retained, true);
        foreach (var related in DisruptionCheck.WithDependencies(state, stopped))
            (_byService.Entry(related.ServiceId) ??= []).Add(retained);
    }

    private void SetReserved(Reservation reservation, bool isReserved)
    {
        var (_, stopped, node) = reservation;
        reservation.IsReserved = isReserved;
        table.SetAllocated(node, node.Allocated.WithTask(state.SpecOf(stopped), stopped, isReserved ? +1 : -1));
    }

    private sealed record Reservation(ServiceTask? Replacement, ServiceTask Stopped, Candidate Node)
    {
        public bool IsReserved { get; set; }
    }
}
