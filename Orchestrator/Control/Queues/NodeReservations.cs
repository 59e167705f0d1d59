using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Queues;

/// <summary>Reserves a node for a large pending task, so that small tasks cannot starve it by taking the capacity that
/// finishing jobs free there. Each namespace is a queue, as in Kueue, and has at most one reservation.</summary>
/// <remarks>A reservation is stored on its task as a <see cref="Nomination"/> with <c>IsHold</c> set. It resembles
/// <c>nominatedNodeName</c>, but evicts nothing. A <see cref="Candidate"/> is a node with its allocation.</remarks>
internal sealed class NodeReservations
{
    private static readonly TimeSpan MinPendingTime = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan MaxDuration = TimeSpan.FromHours(1);

    private static readonly TimeSpan QueueCooldown = TimeSpan.FromMinutes(10);

    private const int NodesPerReservation = 10;

    private readonly SchedulingCycle _cycle;

    /// <summary>For each namespace, the task that has its active reservation.</summary>
    private readonly Dictionary<string, TaskId> _reservingTasks = new(StringComparer.Ordinal);

    private readonly HashSet<string> _inCooldown = new(StringComparer.Ordinal);
    private readonly List<(Candidate Node, ServiceSpec Spec, TaskAllocation? Allocation)> _reservedNodes = [];
    private readonly StateSnapshot _state;

    public NodeReservations(StateSnapshot state, SchedulingCycle cycle, ServiceTask[] pendingTasks)
    {
        (_state, _cycle) = (state, cycle);
        foreach (var task in pendingTasks)
            if (ExpiredReservationOf(task) is { } expired)
            {
                _inCooldown.Add(state.SpecOf(task).Namespace);
                cycle.Nominate(task.Id, expired);
                cycle.RequeueAt(expired.At + MaxDuration + QueueCooldown);
            }
            else if (task.Nomination is { IsHold: true } active && (cycle.Now - active.At).Duration() < MaxDuration)
                _reservingTasks.TryAdd(state.SpecOf(task).Namespace, task.Id);
    }

    public bool HasReservation(ServiceTask task) => task.Nomination is { IsHold: true }
        && _reservingTasks.TryGetValue(_state.SpecOf(task).Namespace, out var taskId) && taskId == task.Id;

    /// <summary>An expired reservation stays on its task during the cooldown, so a new leader sees it too.</summary>
    private Nomination? ExpiredReservationOf(ServiceTask task)
    {
        if (task.Nomination is not { IsHold: true } reservation)
            return null;
        var age = _cycle.Now - reservation.At;
        return age >= MaxDuration && age < MaxDuration + QueueCooldown ? reservation : null;
    }

    public void Release(ServiceTask task)
    {
        if (HasReservation(task))
            _reservingTasks.Remove(_state.SpecOf(task).Namespace);
    }

    /// <summary>Starts or renews the task's reservation, and sets the capacity aside in this cycle.</summary>
    /// <param name="pending">the identical pending tasks that include this one, and their requirements</param>
    public Nomination? TryReserve(PendingGroup pending, ServiceTask task)
    {
        var ns = pending.Group.Request.Spec.Namespace;
        var existing = HasReservation(task) ? task.Nomination : null;
        Release(task);
        if (pending.Requested.IsEmpty || (existing is null && !MayReserve(pending, ns)))
            return null;
        var node = (existing is null ? null : ReservedNodeIfUsable(pending, existing)) ?? ChooseNode(pending);
        if (node is null)
            return null;
        var remaining = AllocatedAfterJobs(pending, node)!;
        var devicesAndPorts = NodeAllocator.Choose(pending.Group, node.Node, remaining, skipped: 0, shared: []);
        _cycle.Preemptions.ReserveCapacity(pending.Preemptor, node, remaining);
        _reservedNodes.Add((node, pending.Group.Request.Spec, devicesAndPorts));
        _reservingTasks.Add(ns, task.Id);
        var reservation = new Nomination { Node = node.Node.Id, At = existing?.At ?? _cycle.Now, IsHold = true };
        _cycle.RequeueAt(reservation.At + MaxDuration);
        return reservation;
    }

    public bool IsReserved(Candidate node) => _reservedNodes.Exists(reserved => reserved.Node == node);

    /// <summary>Whether one of the pending tasks would fit on a reserved node without the reservation.</summary>
    public bool Blocks(PendingGroup pending) => _reservedNodes.Exists(item => pending.LacksOnlyResources(item.Node)
        && Preemptions.FitsWith(
            item.Node.Allocated.With(item.Spec, item.Allocation, sign: -1), pending.Group, item.Node));

    private bool MayReserve(PendingGroup pending, string ns)
    {
        if (_inCooldown.Contains(ns) || _reservingTasks.ContainsKey(ns))
            return false;
        var maxReservations = Math.Max(1, _cycle.Table.Count / NodesPerReservation); // the table lists the nodes
        return _reservingTasks.Count < maxReservations && _cycle.IsDue(pending.Since + MinPendingTime);
    }

    private Candidate? ReservedNodeIfUsable(PendingGroup pending, Nomination reservation) =>
        _cycle.Table.Find(reservation.Node.Value) is { } node && pending.LacksOnlyResources(node)
        && AllocatedAfterJobs(pending, node) is not null ? node : null;

    /// <summary>Among the nodes whose resources are taken by other tasks, the one with the least shortage.</summary>
    private Candidate? ChooseNode(PendingGroup pending)
    {
        var best = pending.NodesToSearch(_cycle.Table, _cycle.Now, MinPendingTime, out var hasUnsearchedNodes)
            .Where(node => AllocatedAfterJobs(pending, node) is not null && NeedsReservation(pending, node))
            .MinBy(node => (Shortage(pending.Group.Request, node), node.TieBreaker));
        if (best is null && hasUnsearchedNodes) // the next search covers other nodes
            _cycle.RequeueAt(_cycle.Now + MinPendingTime);
        return best;
    }

    /// <summary>True if some job would free too little for the task, so that smaller tasks take the capacity.</summary>
    private bool NeedsReservation(PendingGroup pending, Candidate node) => JobsOn(node).Any(job =>
        !ResourceAmount.Of(job.Spec).IsEmpty
        && !Preemptions.FitsWith(job.SubtractFrom(node.Allocated), pending.Group, node));

    /// <returns>the node's allocation once its jobs have ended; null if the task would not fit even then</returns>
    private NodeAllocation? AllocatedAfterJobs(PendingGroup pending, Candidate node)
    {
        var remaining = JobsOn(node).Aggregate(node.Allocated, (allocated, job) => job.SubtractFrom(allocated));
        return Preemptions.FitsWith(remaining, pending.Group, node) ? remaining : null;
    }

    private IEnumerable<PlacedTask> JobsOn(Candidate node) => // only a job's task has a run number
        _cycle.Preemptions.PlacedTasks.Of(node.Node).Where(placed => placed.Record.Run != 0);

    /// <summary>The missing fraction of the scarcest resource that the task requests.</summary>
    private static double Shortage(SchedulingRequest request, Candidate node)
    {
        var (allocated, capacity) = (node.Allocated, node.Capacity);
        return request.Generic.Select(each => Missing(each.Count, NodeAllocator.FreeOf(each.Kind, capacity, allocated)))
            .Append(Missing(request.NanoCpus, capacity.NanoCpus - allocated.NanoCpus))
            .Append(Missing(request.MemoryBytes, capacity.MemoryBytes - allocated.MemoryBytes)).Max();

        static double Missing(long requested, long free) => requested == 0 ? 0 : 1 - ((double)free / requested);
    }
}
