using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Queues;

/// <summary>Reserves a node for a large pending task, so that small tasks cannot starve it by taking the capacity that
/// finishing jobs free there. Such a reservation (a hold) resembles <c>nominatedNodeName</c>, but evicts nothing. Each
/// namespace is a queue, as in Kueue, and has at most one reservation.</summary>
internal sealed class NodeReservations
{
    private static readonly TimeSpan MinPendingTime = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan MaxDuration = TimeSpan.FromHours(1);

    private static readonly TimeSpan QueueCooldown = TimeSpan.FromMinutes(10);

    /// <summary>The cluster allows one reservation per this many nodes, and at least one.</summary>
    private const int NodesPerReservation = 10;

    private readonly SchedulingRun _schedulingRun;

    /// <summary>For each namespace, the task that has its active reservation.</summary>
    private readonly Dictionary<string, TaskId> _reservingTasks = new(StringComparer.Ordinal);

    private readonly HashSet<string> _inCooldown = new(StringComparer.Ordinal);
    private readonly List<(Candidate Node, ServiceSpec Spec, TaskGrant? Grant)> _reservedNodes = [];
    private readonly StateSnapshot _state;

    public NodeReservations(StateSnapshot state, SchedulingRun run, ServiceTask[] waiting)
    {
        (_state, _schedulingRun) = (state, run);
        foreach (var task in waiting)
            if (ExpiredReservationOf(task) is { } expired)
            {
                _inCooldown.Add(state.SpecOf(task).Namespace);
                run.Nominate(task.Id, expired);
                run.WakeAt(expired.At + MaxDuration + QueueCooldown);
            }
            else if (task.Nomination is { IsHold: true } active && (run.Now - active.At).Duration() < MaxDuration)
                _reservingTasks.TryAdd(state.SpecOf(task).Namespace, task.Id);
    }

    public bool HasReservation(ServiceTask task) => task.Nomination is { IsHold: true }
        && _reservingTasks.TryGetValue(_state.SpecOf(task).Namespace, out var holder) && holder == task.Id;

    /// <summary>An expired reservation stays on its task during the cooldown, so a new leader sees it too.</summary>
    private Nomination? ExpiredReservationOf(ServiceTask task)
    {
        if (task.Nomination is not { IsHold: true } reservation)
            return null;
        var age = _schedulingRun.Now - reservation.At;
        return age >= MaxDuration && age < MaxDuration + QueueCooldown ? reservation : null;
    }

    public void Release(ServiceTask task)
    {
        if (HasReservation(task))
            _reservingTasks.Remove(_state.SpecOf(task).Namespace);
    }

    /// <summary>Starts or renews the task's reservation, and claims the capacity in this scheduling run.</summary>
    /// <param name="claimant">the group of identical unschedulable tasks to which the task belongs</param>
    public Nomination? TryReserve(Claimant claimant, ServiceTask task)
    {
        var ns = claimant.Group.Request.Spec.Namespace;
        var existing = HasReservation(task) ? task.Nomination : null;
        Release(task);
        if (claimant.Demand.IsEmpty || (existing is null && !MayReserve(claimant, ns)))
            return null;
        var node = (existing is null ? null : ReservedNodeIfUsable(claimant, existing)) ?? ChooseNode(claimant);
        if (node is null)
            return null;
        var remaining = UsageAfterJobs(claimant, node)!;
        var grant = Grants.Choose(claimant.Group, node.Node, remaining, skipped: 0, shared: []);
        _schedulingRun.Preemptions.ReserveCapacity(claimant.Preemptor, node, remaining);
        _reservedNodes.Add((node, claimant.Group.Request.Spec, grant));
        _reservingTasks.Add(ns, task.Id);
        var since = existing?.At ?? _schedulingRun.Now;
        var reservation = new Nomination { Node = node.Node.Id, At = since, IsHold = true };
        _schedulingRun.WakeAt(reservation.At + MaxDuration);
        return reservation;
    }

    public bool IsReserved(Candidate node) => _reservedNodes.Exists(reserved => reserved.Node == node);

    /// <summary>Whether one of the pending tasks would fit on a reserved node without the reservation.</summary>
    public bool Blocks(Claimant claimant) => _reservedNodes.Exists(item => claimant.LacksOnlyResources(item.Node)
        && Preemptions.FitsWith(item.Node.Usage.With(item.Spec, item.Grant, sign: -1), claimant.Group, item.Node));

    private bool MayReserve(Claimant claimant, string ns)
    {
        if (_inCooldown.Contains(ns) || _reservingTasks.ContainsKey(ns))
            return false;
        return _reservingTasks.Count < Math.Max(1, _schedulingRun.Table.Count / NodesPerReservation)
            && _schedulingRun.IsDue(claimant.Since + MinPendingTime);
    }

    private Candidate? ReservedNodeIfUsable(Claimant claimant, Nomination reservation) =>
        _schedulingRun.Table.Find(reservation.Node.Value) is { } node && claimant.LacksOnlyResources(node)
        && UsageAfterJobs(claimant, node) is not null ? node : null;

    /// <summary>Among the nodes whose resources are taken by other tasks, the one with the least shortage.</summary>
    private Candidate? ChooseNode(Claimant claimant)
    {
        var best = claimant
            .NodesToSearch(_schedulingRun.Table, _schedulingRun.Now, MinPendingTime, out var isPartial)
            .Where(node => UsageAfterJobs(claimant, node) is not null && NeedsReservation(claimant, node))
            .MinBy(node => (Shortage(claimant.Group.Request, node), node.TieBreaker));
        if (best is null && isPartial)
            _schedulingRun.WakeAt(_schedulingRun.Now + MinPendingTime);
        return best;
    }

    /// <summary>No reservation is needed if the end of any single job would free enough for the task.</summary>
    private bool NeedsReservation(Claimant claimant, Candidate node) => JobsOn(node).Any(job =>
        !Demand.Of(job.Spec).IsEmpty && !Preemptions.FitsWith(job.SubtractFrom(node.Usage), claimant.Group, node));

    /// <returns>the node's usage once its jobs have ended; null if the task would not fit even then</returns>
    private NodeUsage? UsageAfterJobs(Claimant claimant, Candidate node)
    {
        var remaining = JobsOn(node).Aggregate(node.Usage, (usage, job) => job.SubtractFrom(usage));
        return Preemptions.FitsWith(remaining, claimant.Group, node) ? remaining : null;
    }

    private IEnumerable<Occupant> JobsOn(Candidate node) => // only a job's task has a run number
        _schedulingRun.Preemptions.Occupants.Of(node.Node).Where(occupant => occupant.Holder.Run != 0);

    /// <summary>The missing fraction of the scarcest resource that the task requests.</summary>
    private static double Shortage(SchedulingRequest request, Candidate node)
    {
        var (usage, capacity) = (node.Usage, node.Capacity);
        return request.Generic.Select(wanted => Missing(wanted.Count, Grants.FreeOf(wanted.Kind, capacity, usage)))
            .Append(Missing(request.NanoCpus, capacity.NanoCpus - usage.NanoCpus))
            .Append(Missing(request.MemoryBytes, capacity.MemoryBytes - usage.MemoryBytes)).Max();

        static double Missing(long wanted, long free) => wanted == 0 ? 0 : 1 - ((double)free / wanted);
    }
}
