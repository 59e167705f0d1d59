using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Queues;

/// <summary>A hold reserves a node for a large pending task, so that small tasks cannot starve it by taking the
/// capacity that finishing jobs free there. It resembles <c>nominatedNodeName</c>, but evicts nothing. Each namespace
/// is a queue, as in Kueue, and has at most one hold. A <see cref="Claimant"/> is a group of identical unschedulable
/// tasks.</summary>
internal sealed class NodeHolds
{
    private static readonly TimeSpan PendingTimeBeforeHold = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan MaxHoldDuration = TimeSpan.FromHours(1);

    private static readonly TimeSpan QueueCooldown = TimeSpan.FromMinutes(10);

    /// <summary>The cluster allows one hold per this many nodes, and at least one.</summary>
    private const int NodesPerHold = 10;

    private readonly SchedulingRun _schedulingRun;

    /// <summary>For each namespace, the task that has its active reservation.</summary>
    private readonly Dictionary<string, TaskId> _holders = new(StringComparer.Ordinal);

    private readonly HashSet<string> _inCooldown = new(StringComparer.Ordinal);
    private readonly List<(Candidate Node, ServiceSpec Spec, TaskGrant? Grant)> _heldNodes = [];
    private readonly StateSnapshot _state;

    public NodeHolds(StateSnapshot state, SchedulingRun run, ServiceTask[] waiting)
    {
        (_state, _schedulingRun) = (state, run);
        foreach (var task in waiting)
            if (ExpiredHoldOf(task) is { } expired)
            {
                _inCooldown.Add(state.SpecOf(task).Namespace);
                run.Nominate(task.Id, expired);
                run.WakeAt(expired.At + MaxHoldDuration + QueueCooldown);
            }
            else if (task.Nomination is { IsHold: true } hold && (run.Now - hold.At).Duration() < MaxHoldDuration)
                _holders.TryAdd(state.SpecOf(task).Namespace, task.Id);
    }

    public bool IsHolding(ServiceTask task) => task.Nomination is { IsHold: true }
        && _holders.TryGetValue(_state.SpecOf(task).Namespace, out var holder) && holder == task.Id;

    /// <summary>An expired hold stays on its task during the cooldown, so that a new leader also enforces it.</summary>
    private Nomination? ExpiredHoldOf(ServiceTask task)
    {
        if (task.Nomination is not { IsHold: true } hold)
            return null;
        var age = _schedulingRun.Now - hold.At;
        return age >= MaxHoldDuration && age < MaxHoldDuration + QueueCooldown ? hold : null;
    }

    public void Release(ServiceTask task)
    {
        if (IsHolding(task))
            _holders.Remove(_state.SpecOf(task).Namespace);
    }

    /// <summary>Starts or renews the task's hold, and reserves the capacity for this scheduling run.</summary>
    public Nomination? TryHold(Claimant claimant, ServiceTask task)
    {
        var ns = claimant.Group.Request.Spec.Namespace;
        var existing = IsHolding(task) ? task.Nomination : null;
        Release(task);
        if (claimant.Demand.IsEmpty || (existing is null && !MayStartHold(claimant, ns)))
            return null;
        var node = (existing is null ? null : HeldNodeIfUsable(claimant, existing)) ?? ChooseNode(claimant);
        if (node is null)
            return null;
        var remaining = UsageAfterJobs(claimant, node)!;
        var grant = Grants.Choose(claimant.Group, node.Node, remaining, skipped: 0, shared: []);
        _schedulingRun.Preemptions.Claim(claimant.Preemptor, node, remaining);
        _heldNodes.Add((node, claimant.Group.Request.Spec, grant));
        _holders.Add(ns, task.Id);
        var hold = new Nomination { Node = node.Node.Id, At = existing?.At ?? _schedulingRun.Now, IsHold = true };
        _schedulingRun.WakeAt(hold.At + MaxHoldDuration);
        return hold;
    }

    public bool IsHeld(Candidate node) => _heldNodes.Exists(held => held.Node == node);

    /// <summary>Whether one of the pending tasks would fit on a reserved node without the reservation.</summary>
    public bool Blocks(Claimant claimant) => _heldNodes.Exists(held => claimant.LacksOnlyResources(held.Node)
        && Preemptions.FitsWith(held.Node.Usage.With(held.Spec, held.Grant, -1), claimant.Group, held.Node));

    private bool MayStartHold(Claimant claimant, string ns)
    {
        if (_inCooldown.Contains(ns) || _holders.ContainsKey(ns))
            return false;
        return _holders.Count < Math.Max(1, _schedulingRun.Table.Count / NodesPerHold)
            && _schedulingRun.IsDue(claimant.Since + PendingTimeBeforeHold);
    }

    private Candidate? HeldNodeIfUsable(Claimant claimant, Nomination hold) =>
        _schedulingRun.Table.Find(hold.Node.Value) is { } node && claimant.LacksOnlyResources(node)
        && UsageAfterJobs(claimant, node) is not null ? node : null;

    /// <summary>Among the nodes whose resources are taken by other tasks, the one with the least shortage.</summary>
    private Candidate? ChooseNode(Claimant claimant)
    {
        var best = claimant
            .NodesToSearch(_schedulingRun.Table, _schedulingRun.Now, PendingTimeBeforeHold, out var isPartial)
            .Where(node => UsageAfterJobs(claimant, node) is not null && NeedsHold(claimant, node))
            .MinBy(node => (Shortage(claimant.Group.Request, node), node.TieBreaker));
        if (best is null && isPartial)
            _schedulingRun.WakeAt(_schedulingRun.Now + PendingTimeBeforeHold);
        return best;
    }

    /// <summary>No hold is needed if the end of any single job would free enough for the task.</summary>
    private bool NeedsHold(Claimant claimant, Candidate node) => JobsOn(node).Any(job =>
        !Demand.Of(job.Spec).IsEmpty && !Preemptions.FitsWith(job.SubtractFrom(node.Usage), claimant.Group, node));

    /// <returns>the node's usage once its jobs have ended; null if the task would not fit even then</returns>
    private NodeUsage? UsageAfterJobs(Claimant claimant, Candidate node)
    {
        var remaining = JobsOn(node).Aggregate(node.Usage, (usage, job) => job.SubtractFrom(usage));
        return Preemptions.FitsWith(remaining, claimant.Group, node) ? remaining : null;
    }

    private IEnumerable<Occupant> JobsOn(Candidate node) =>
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
