using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Queues;

/// <summary>Reserves capacity for a group of identical pending tasks that fit on no node. As in Kueue, a queue is a
/// namespace with a guaranteed amount and a fair share of the cluster, and reclaims capacity by preempting other
/// queues' tasks. A reservation is stored in the task's <c>Nomination</c>, like <c>nominatedNodeName</c>.</summary>
/// <param name="nodeReservations">makes the reservations that preempt nothing, and wait for jobs to finish</param>
internal sealed class QueuePreemption(
    StateSnapshot state, SchedulingCycle cycle, QueueShares shares, NodeReservations nodeReservations)
{
    /// <summary>The wait before reclaiming. It lets short tasks finish, and slows cascading preemptions.</summary>
    public static readonly TimeSpan ReclaimDelay = TimeSpan.FromSeconds(10);

    /// <summary>A search for victims covers a limited set of nodes. After this period, it covers the next.</summary>
    public static readonly TimeSpan SearchPeriod = TimeSpan.FromSeconds(5);

    /// <summary>The maximum number of one queue's tasks that wait for their victims to stop.</summary>
    private const int MaxPreemptorsPerQueue = 64;

    private readonly ReclaimPlanner _planner = new(state, cycle.Preemptions, shares);
    private readonly Dictionary<QueueShare, int> _preemptorCounts = [];

    /// <summary>Nodes with preempted tasks. The victims may free more capacity than their preemptor needs.</summary>
    private readonly SortedSet<int> _nodesWithVictims = [];

    /// <summary>Tries three steps: reclaim from other queues, preempt lower priorities in the same queue, and reserve a
    /// node until its jobs finish. Each step handles the tasks that the previous step could not help.</summary>
    /// <returns>whether capacity was reserved for the last task</returns>
    public bool Resolve(PendingGroup pending, BlockedTasks blocked)
    {
        var (taskIndex, count) = (0, blocked.Tasks.Length);
        var hasPreemptedEarlier = blocked.Tasks is [{ Nomination.IsHold: false }]; // such a task is always alone here
        if (hasPreemptedEarlier)
            return RenewNomination(pending, blocked);
        while (taskIndex < count && TryReclaim(pending, blocked, taskIndex))
            taskIndex++;
        if (taskIndex < count && pending.Preemptor.Priority.MayPreempt)
            taskIndex += PreemptByPriority(pending, blocked, taskIndex);
        if (taskIndex < count && TryReserveNode(pending, blocked, taskIndex))
            taskIndex++;
        if (taskIndex < count && QueueReasonOf(pending) is { } cause)
        {
            var text = $"{cause}: {blocked.Reason}";
            foreach (var indexInCycle in blocked.Indexes.AsSpan(taskIndex))
                cycle.Reject(indexInCycle, text); // sets the reason why the task stays pending
        }
        return taskIndex == count;
    }

    private bool TryReserveNode(PendingGroup pending, BlockedTasks blocked, int taskIndex)
    {
        if (nodeReservations.TryReserve(pending, blocked.Tasks[taskIndex]) is not { } reservation)
            return false;
        cycle.Nominate(blocked.Tasks[taskIndex].Id, reservation);
        ChargeAndKeepPending(pending, blocked, taskIndex,
            $"holding node {state.Node(reservation.Node)!.Description.Hostname} until enough of its jobs have ended");
        return true;
    }

    /// <summary>Renews an earlier cycle's reservation. A task that no longer fits is queued next cycle.</summary>
    private bool RenewNomination(PendingGroup pending, BlockedTasks blocked)
    {
        var task = blocked.Tasks[0];
        if (cycle.Table.Find(task.Nomination!.Node.Value) is not { } node)
            return false;
        var requiredNode = pending.Preemptor.OnlyNode ?? node; // OnlyNode is set if the task is pinned to a node
        var isEligible = requiredNode == node && NodeFilters.Static.PassAll(pending.Group, node); // constraints, etc.
        if (!isEligible || cycle.Preemptions.PlanWithoutVictims(pending.Group, node) is not { } plan)
            return false;
        ApplyPlan(pending, plan, task, reason: "");
        cycle.Nominate(task.Id, task.Nomination);
        _nodesWithVictims.Add(node.Index);
        ChargeAndKeepPending(pending, blocked, taskIndex: 0, task.Status.Error);
        return true;
    }

    private bool TryReclaim(PendingGroup pending, BlockedTasks blocked, int taskIndex)
    {
        var task = blocked.Tasks[taskIndex];
        if (_preemptorCounts.GetValueOrDefault(pending.Queue) >= MaxPreemptorsPerQueue || IsRebalancingMove(task))
            return false;
        // The weighted dominant share that the victims' queues must keep; 0 if the task is within its guarantee.
        if (_planner.MinDonorShareFor(pending) is not { } minShare || !cycle.IsDue(pending.Since + ReclaimDelay))
            return false;
        if (PlanReclaim(pending, minShare) is not { } plan || (!plan.Victims.IsEmpty && AwaitsPredecessor(task)))
            return false;
        // The victim's status must not name another namespace.
        var entitlement = minShare > 0 ? "fair share" : "guarantee";
        ApplyPlan(pending, plan, task, $"preempted: another queue reclaimed its {entitlement}");
        ChargeAndKeepPending(pending, blocked, taskIndex,
            $"queue {pending.Queue.Name} is reclaiming capacity: waiting for tasks "
            + $"on node {plan.Candidate.Node.Description.Hostname} to stop");
        return true;
    }

    private EvictionPlan? PlanReclaim(PendingGroup pending, double minShare)
    {
        var nodes = pending.NodesToSearch(cycle.Table, cycle.Now, SearchPeriod, out var isPartial);
        if (isPartial)
            nodes.InsertRange(
                0, _nodesWithVictims.Select(index => cycle.Table[index]).Where(pending.LacksOnlyResources));
        // Victims on a reserved node would also have to make room for the task that reserved it.
        nodes.RemoveAll(nodeReservations.IsReserved);
        var plan = _planner.Plan(pending, nodes, minShare);
        if (plan is null && isPartial)
            cycle.RequeueAt(cycle.Now + SearchPeriod);
        return plan;
    }

    /// <summary>Whether the task replaces one that rebalancing has yet to stop. That justifies no preemption.</summary>
    private bool IsRebalancingMove(ServiceTask task) => task.Restart is { } restart
        && state.Task(restart.Replaces) is { Eviction.IsRebalancing: true, Desired: <= TaskState.Complete };

    /// <summary>Whether the task should wait for the capacity of the task that it replaces, which is stopping and not
    /// overdue. The search for victims may miss that task's node: the search skips some nodes, and a host port, replica
    /// limit or anti-affinity rule may exclude the node until the old task has stopped.</summary>
    private bool AwaitsPredecessor(ServiceTask task)
    {
        var old = task.Restart is { } restart ? state.Task(restart.Replaces) : null;
        if (old is not { NodeId: { } node, Eviction: null, Desired: > TaskState.Complete }
            || !old.Status.State.HoldsResources() || state.Node(node)?.IsSchedulable != true)
            return false;
        var stopDeadline = cycle.Now - PlacedTask.Of(state, old).Overdue(state, cycle.Now);
        return !cycle.IsDue(stopDeadline); // IsDue also schedules another cycle for a future deadline
    }

    /// <returns>the number of tasks for which capacity was reserved</returns>
    private int PreemptByPriority(PendingGroup pending, BlockedTasks blocked, int firstTask)
    {
        var (taskIndex, plannedBefore) = (firstTask, cycle.Preemptions.Planned.Count);
        foreach (var text in cycle.Preemptions.Preempt(pending.Preemptor, blocked.Tasks[firstTask..], blocked.Reason)
            .TakeWhile(text => text != blocked.Reason)) // an unchanged reason means that nothing was reserved
            ChargeAndKeepPending(pending, blocked, taskIndex++, text);
        RecordPreemptions(plannedBefore);
        return taskIndex - firstTask;
    }

    private void ApplyPlan(PendingGroup pending, EvictionPlan plan, ServiceTask task, string reason)
    {
        var plannedBefore = cycle.Preemptions.Planned.Count;
        cycle.Preemptions.Apply(pending.Preemptor, plan, task, reason);
        _preemptorCounts[pending.Queue] = _preemptorCounts.GetValueOrDefault(pending.Queue) + 1;
        RecordPreemptions(plannedBefore);
    }

    private void RecordPreemptions(int plannedBefore)
    {
        foreach (var preemption in cycle.Preemptions.Planned.Skip(plannedBefore))
        {
            cycle.Nominate(preemption.For.Id, new Nomination { Node = preemption.Node.Id, At = cycle.Now });
            _nodesWithVictims.Add(cycle.Table.Find(preemption.Node.Key)!.Index);
            foreach (var spec in preemption.Victims.Select(state.SpecOf))
                shares.Of(spec.Namespace).Evict(ResourceAmount.Of(spec));
        }
    }

    /// <summary>Charges the task to its queue, but leaves it unscheduled until its capacity is free.</summary>
    private void ChargeAndKeepPending(PendingGroup pending, BlockedTasks blocked, int taskIndex, string pendingReason)
    {
        pending.Queue.Admit(pending.Requested, 1);
        cycle.Reject(blocked.Indexes[taskIndex], pendingReason); // Indexes maps to the cycle's list of all tasks
    }

    /// <summary>The reason contains no numbers, because each change of the text rewrites all pending tasks.</summary>
    /// <returns>null unless the tasks wait because of queues</returns>
    private string? QueueReasonOf(PendingGroup pending)
    {
        var queue = pending.Queue;
        if (nodeReservations.Blocks(pending))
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
