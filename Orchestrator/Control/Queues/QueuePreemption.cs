using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;

namespace Orchestrator.Control.Queues;

/// <summary>Reserves capacity for identical pending tasks that fit on no node. As in Kueue, a queue is a namespace with
/// a guaranteed amount and a fair share of the cluster, and reclaims capacity by preempting other queues.</summary>
/// <remarks>A reservation lasts for one cycle. So that later cycles renew it, the task stores its node in a
/// <see cref="Nomination"/>, like Kubernetes' <c>nominatedNodeName</c>. An index is a position in
/// <see cref="SchedulingCycle.Tasks"/>.</remarks>
internal sealed class QueuePreemption(SchedulingCycle cycle, QueueShares shares, NodeHolds holds)
{
    /// <summary>The wait before reclaiming. It lets short tasks finish, and slows cascading preemptions.</summary>
    public static readonly TimeSpan ReclaimDelay = TimeSpan.FromSeconds(10);

    /// <summary>A search for victims covers a limited set of nodes. After this period, it covers the next.</summary>
    public static readonly TimeSpan SearchPeriod = TimeSpan.FromSeconds(5);

    /// <summary>The maximum number of one queue's tasks that wait for their victims to stop.</summary>
    private const int MaxPreemptorsPerQueue = 64;

    private readonly ReclaimPlanner _planner = new(cycle.State, cycle.Preemptions, shares);
    private readonly Dictionary<QueueShare, int> _preemptorCounts = [];

    /// <summary>Nodes with preempted tasks. The victims may free more capacity than their preemptor needs.</summary>
    private readonly SortedSet<int> _nodesWithVictims = [];

    /// <summary>Tries three steps: reclaim from other queues, preempt lower priorities in the same queue, and hold a
    /// node until its jobs finish. Each step handles the tasks that the previous step could not help.</summary>
    /// <returns>whether capacity was reserved for the last task</returns>
    public bool TryReserve(PendingGroup pending)
    {
        var indexes = pending.Tasks.Indexes;
        // A task whose victims were evicted in an earlier cycle has a nomination. QueueCycle passes it here alone.
        if (indexes is [var only] && cycle.Tasks[only].Nomination is { IsHold: false })
            return TryRenewNomination(pending, only);
        var reserved = 0;
        while (reserved < indexes.Length && TryReclaim(pending, indexes[reserved]))
            reserved++;
        if (pending.Preemptor.Priority.MayPreempt)
        {
            var byPriority = new PriorityPreemption(cycle, pending.Preemptor);
            while (reserved < indexes.Length && TryPreempt(byPriority, pending, indexes[reserved]))
                reserved++;
        }
        if (reserved < indexes.Length && TryHoldNode(pending, indexes[reserved]))
            reserved++;
        if (reserved < indexes.Length && QueueReasonOf(pending) is { } cause)
        {
            var text = $"{cause}: {pending.Tasks.Reason}";
            foreach (var index in indexes.AsSpan(reserved))
                cycle.Reject(index, text);
        }
        return reserved == indexes.Length;
    }

    /// <summary>Reserves the nominated node again, unless the task would no longer fit there. A nomination that a cycle
    /// does not renew is dropped, and the next cycle then treats the task like any other pending task.</summary>
    private bool TryRenewNomination(PendingGroup pending, int index)
    {
        var task = cycle.Tasks[index];
        if (cycle.Table.Find(task.Nomination!.Node) is not { } node)
            return false;
        var isEligible = pending.Preemptor.MayUse(node) && NodeFilters.Static.PassAll(pending.Group, node);
        if (!isEligible || cycle.Preemptions.PlanWithoutVictims(pending.Group, node) is not { } plan)
            return false;
        ApplyPlan(pending, plan, task, reason: "");
        cycle.Nominate(task.Id, task.Nomination);
        _nodesWithVictims.Add(node.Index);
        CountAndKeepPending(pending, index, task.Status.Error);
        return true;
    }

    private bool TryReclaim(PendingGroup pending, int index)
    {
        var task = cycle.Tasks[index];
        if (_preemptorCounts.GetValueOrDefault(pending.Queue) >= MaxPreemptorsPerQueue || IsRebalancingMove(task))
            return false;
        if (_planner.MinDonorShareFor(pending) is not { } minShare) // the share that the victims' queues must keep
            return false;
        var hasWaitedEnough = cycle.IsDueElseRequeue(pending.Since + ReclaimDelay);
        if (!hasWaitedEnough || PlanReclaim(pending, minShare) is not { } plan)
            return false;
        if (!plan.Victims.IsEmpty && AwaitsPredecessor(task))
            return false;
        var entitlement = minShare > 0 ? "fair share" : "guarantee"; // a task within its guarantee sets no minimum
        // The victim's status must not name another namespace.
        ApplyPlan(pending, plan, task, $"preempted: another queue reclaimed its {entitlement}");
        CountAndKeepPending(pending, index,
            $"queue {pending.Queue.Name} is reclaiming capacity: waiting for tasks "
            + $"on node {plan.Candidate.Hostname} to stop");
        return true;
    }

    private bool TryPreempt(PriorityPreemption byPriority, PendingGroup pending, int index)
    {
        var plannedBefore = cycle.Preemptions.Planned.Count;
        if (byPriority.TryReserveFor(cycle.Tasks[index]) is not { } waitingReason)
            return false;
        CountAndKeepPending(pending, index, waitingReason);
        RecordPreemptions(plannedBefore);
        return true;
    }

    private bool TryHoldNode(PendingGroup pending, int index)
    {
        if (holds.TryHold(pending, cycle.Tasks[index]) is not { } hold)
            return false;
        cycle.Nominate(cycle.Tasks[index].Id, hold);
        CountAndKeepPending(pending, index,
            $"holding node {cycle.State.Node(hold.Node)!.Description.Hostname} until enough of its jobs have ended");
        return true;
    }

    private EvictionPlan? PlanReclaim(PendingGroup pending, double minShare)
    {
        var nodes = pending.NodesToSearch(cycle.Table, cycle.Now, SearchPeriod, out var isPartial);
        if (isPartial)
            nodes.InsertRange(
                0, _nodesWithVictims.Select(index => cycle.Table[index]).Where(pending.LacksOnlyResources));
        // Victims on a held node would also have to make room for the task that holds it.
        nodes.RemoveAll(holds.IsHeld);
        var plan = _planner.Plan(pending, nodes, minShare);
        if (plan is null && isPartial)
            cycle.RequeueAt(cycle.Now + SearchPeriod);
        return plan;
    }

    /// <summary>Whether the task replaces one that rebalancing has yet to stop. That justifies no preemption.</summary>
    private bool IsRebalancingMove(ServiceTask task) =>
        cycle.State.ReplacedTaskOf(task) is { Eviction.IsRebalancing: true } old && old.IsDesiredToRun();

    /// <summary>Whether the task should wait for the capacity of the task that it replaces, which is stopping and not
    /// overdue. The search for victims may miss that task's node: the search skips some nodes, and a host port, replica
    /// limit or anti-affinity rule may exclude the node until the old task has stopped.</summary>
    private bool AwaitsPredecessor(ServiceTask task)
    {
        if (cycle.State.ReplacedTaskOf(task) is not { NodeId: { } node, Eviction: null } old || old.IsDesiredToRun())
            return false;
        if (!old.Status.State.HoldsResources() || cycle.State.Node(node) is not { IsSchedulable: true })
            return false;
        var isOverdue = cycle.IsDueElseRequeue(PlacedTask.Of(cycle.State, old).StopDeadline(cycle.State));
        return !isOverdue;
    }

    private void ApplyPlan(PendingGroup pending, EvictionPlan plan, ServiceTask task, string reason)
    {
        var plannedBefore = cycle.Preemptions.Planned.Count;
        cycle.Preemptions.Apply(pending.Preemptor, plan, task, reason);
        _preemptorCounts.Entry(pending.Queue)++;
        RecordPreemptions(plannedBefore);
    }

    /// <summary>Nominates the preemptor of each new preemption, and takes its victims off their queues.</summary>
    private void RecordPreemptions(int plannedBefore)
    {
        foreach (var preemption in cycle.Preemptions.Planned.Skip(plannedBefore))
        {
            cycle.Nominate(preemption.For.Id, new Nomination { Node = preemption.Node.Id, At = cycle.Now });
            _nodesWithVictims.Add(cycle.Table.Find(preemption.Node.Key)!.Index);
            foreach (var spec in preemption.Victims.Select(cycle.State.SpecOf))
                shares.Of(spec.Namespace).Evict(ResourceAmount.Of(spec));
        }
    }

    /// <summary>Counts the task toward its queue's share, but leaves it pending until its capacity is free.</summary>
    private void CountAndKeepPending(PendingGroup pending, int index, string pendingReason)
    {
        pending.Queue.Admit(pending.Requested);
        cycle.Reject(index, pendingReason);
    }

    /// <summary>The reason contains no numbers, because each change of the text rewrites all pending tasks.</summary>
    /// <returns>null unless the tasks wait because of queues</returns>
    private string? QueueReasonOf(PendingGroup pending)
    {
        var queue = pending.Queue;
        if (holds.Blocks(pending))
            return "capacity is held for a larger task that has waited longer";
        var isOnlyActiveQueue = shares.ActiveWeight == queue.Weight;
        if (pending.IsReplacement || pending.Requested.IsEmpty || isOnlyActiveQueue
            || !pending.FullNodes(cycle.Table).Any())
            return null;
        if (queue.FitsGuarantee(pending.Requested))
            return $"queue {queue.Name} is below its guarantee";
        return queue.WeightedShareWith(pending.Requested, 1) > shares.FairWeightedShare
            ? $"queue {queue.Name} would exceed its fair share"
            : $"queue {queue.Name} is below its fair share";
    }
}
