using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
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
    /// <summary>Keyed by the service whose tasks may use the resources.</summary>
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
        var isJob = task.Run != 0;
        if (isJob || task.NodeId is not null
            || state.ReplacedTaskOf(task) is not { NodeId: not null, Desired: TaskState.Shutdown } replaced)
            return null;
        if (IsStoppedByUpdateOrLock(replaced, task.Revision))
            return replaced;
        foreach (var dependency in DisruptionCheck.WithDependencies(state, replaced).Skip(1)) // the first is the task
            if (IsStoppedByUpdateOrLock(dependency, state.Service(dependency.ServiceId)?.TemplateRevision))
                return replaced;
        return null;
    }

    /// <param name="isNext">whether this replacement is about to be placed, or waits for a task that is</param>
    public void Release(ServiceId service, Func<ServiceTask, bool> isNext)
    {
        foreach (var reservation in _byService.GetValueOrDefault(service) ?? [])
            if (reservation is { IsReserved: true, Replacement.NodeId: null } && isNext(reservation.Replacement))
            {
                SetReserved(reservation, false);
                _released.Add(reservation);
            }
    }

    public void RestoreUnused()
    {
        foreach (var reservation in _released.Where(released => !_placedTasks.Contains(released.Replacement.Id)))
            SetReserved(reservation, true);
        _released.Clear();
    }

    public void MarkPlaced(ServiceTask task)
    {
        if (_released.Count > 0)
            _placedTasks.Add(task.Id);
    }

    /// <summary>Counts the stopped tasks toward their service's per-node replica limit and anti-affinity.</summary>
    public void CountTasksIn(TaskGroupContext group)
    {
        if (!_byService.TryGetValue(group.Request.Service, out var reservations))
            return;
        foreach (var reservation in reservations)
            if (reservation.IsReserved && reservation.Replacement.ServiceId == group.Request.Service)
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

    /// <summary>A moving task that has not ended has no replacement yet, so it stands in for one on the target node.
    /// Such a reservation is never released, because the task has a node.</summary>
    private void ReserveForStoppingTasks(VolumeMove move)
    {
        foreach (var task in state.TasksOn(move.Source).Values)
            if (task.Status.State.HoldsResources() && IsMovedBy(move, task))
                Reserve(replacement: task, stopped: task, move.Target);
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

    /// <summary>A move keeps its tasks down from when it locks the source volume until they start on the target.
    /// The lock is tested instead of the phase for the sake of the check whether the tasks fit on the target. That
    /// check schedules them in a simulated state without the lock, where they must not be reserved as well.</summary>
    private bool KeepsTasksDown(VolumeMove move) => move.Phase == VolumeMovePhase.Starting
        || (move.IsBeforeCutover && state.VolumesOn(move.Source).Any(
            copy => copy is { IsActive: true, Lock.StopsTasks: true } && copy.Lock.Operation == move.Id));

    private bool IsMovedBy(VolumeMove move, ServiceTask task) => task.NodeId == move.Source
        && DisruptionCheck.WithDependencies(state, task).SelectMany(related => VolumeMounts.Of(state, related))
            .Any(mount => move.Volumes.Contains(mount.Name));

    private void Reserve(ServiceTask replacement, ServiceTask stopped, NodeId? nodeId)
    {
        if (table.Find(nodeId) is not { } node || !NodeEligibility.Allows(node.Node, state.SpecOf(replacement)))
            return;
        var retained = new Reservation(replacement, stopped, node);
        SetReserved(retained, true);
        // Also listed under the services that the task depends on, so that its resources never block their placement.
        foreach (var related in DisruptionCheck.WithDependencies(state, stopped))
            (_byService.Entry(related.ServiceId) ??= []).Add(retained);
    }

    private void SetReserved(Reservation reservation, bool isReserved)
    {
        var (_, stopped, node) = reservation;
        reservation.IsReserved = isReserved;
        table.SetAllocated(node, node.Allocated.WithTask(state.SpecOf(stopped), stopped, isReserved ? +1 : -1));
    }

    private sealed record Reservation(ServiceTask Replacement, ServiceTask Stopped, Candidate Node)
    {
        public bool IsReserved { get; set; }
    }
}
