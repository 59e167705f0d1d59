using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Queues;

/// <summary>Chooses the tasks to preempt so that a pending task (the preemptor) gets its fair share.</summary>
/// <remarks>A queue is a namespace under fair-share scheduling, as in Kueue. Its weighted share is its fraction of the
/// cluster divided by its weight. A donor is a victim's queue. In at least one resource that the victim reserves, the
/// donor must keep its guarantee and a minimum weighted share. This prevents preemption loops: the victim's replacement
/// would take the donor above its guarantee and above that share, so it cannot preempt in return.</remarks>
internal sealed class ReclaimPlanner(StateSnapshot state, Preemptions preemptions, QueueShares shares)
{
    /// <summary>The search ends when it has found this many nodes to choose from.</summary>
    private const int MaxPlans = 16;

    /// <summary>The weighted share that donors keep: an equal share, or the preemptor queue's if higher.</summary>
    /// <returns>0 for a task within its guarantee; null if it may not preempt, or no queue has a surplus</returns>
    public double? MinDonorShareFor(PendingGroup pending)
    {
        var (queue, requested) = (pending.Queue, pending.Requested);
        if (requested.IsEmpty || queue.Settings.Reclaim == ReclaimPolicy.Never)
            return null;
        var isGuaranteed = queue.FitsGuarantee(requested);
        if (!isGuaranteed && queue.Settings.Reclaim != ReclaimPolicy.FairShare)
            return null;
        var share = isGuaranteed ? 0 : Math.Max(shares.FairWeightedShare, queue.WeightedShareWith(requested, tasks: 1));
        return shares.All.Any(other => other != queue && other.HasSurplus(share)) ? share : null;
    }

    /// <summary>Prefers a plan without victims, then donors with large shares, then fewer victims.</summary>
    public EvictionPlan? Plan(PendingGroup pending, List<Candidate> nodes, double minShare)
    {
        foreach (var node in nodes)
            if (preemptions.PlanWithoutVictims(pending.Group, node) is { } free)
                return free;
        var donorShares = shares.All.Where(other => other != pending.Queue && other.HasSurplus(minShare))
            .ToDictionary(queue => queue, queue => queue.RetainedShare()); // without tasks that are already stopping
        var plans = nodes.Select(node => PlanOn(node, pending, donorShares, minShare)).OfType<EvictionPlan>();
        return plans.Take(MaxPlans).OrderByDescending(plan => plan.Victims.Min(victim => donorShares[QueueOf(victim)]))
            .ThenBy(plan => plan).FirstOrDefault();
    }

    /// <summary>Adds victims, largest donor share first, until the task fits. Then drops redundant victims.</summary>
    private EvictionPlan? PlanOn(
        Candidate node, PendingGroup pending, Dictionary<QueueShare, double> donorShares, double minShare)
    {
        var placedTasks = preemptions.PlacedTasks.Of(node.Node);
        var initial = preemptions.AllocatedBeforeVictims(pending.Preemptor, node);
        var (chosen, remaining) = (new List<PlacedTask[]>(), initial);
        var candidates = placedTasks.Where(placed => donorShares.ContainsKey(QueueOf(placed)));
        foreach (var placed in candidates.OrderByDescending(candidate => donorShares[QueueOf(candidate)]))
        {
            if (Fits(remaining))
                break;
            if (VictimSetOf(placed, placedTasks) is not { } victims
                || !FreesLackingResource(victims, pending, remaining, node)
                || !CanSpare([.. chosen, victims], minShare))
                continue;
            chosen.Add(victims);
            remaining = AllocatedWithout(chosen);
        }
        if (chosen.Count == 0 || !Fits(remaining))
            return null;
        for (var i = chosen.Count - 1; i >= 0 && chosen.Count > 1; i--)
            if (Fits(AllocatedWithout(chosen.Where(victims => victims != chosen[i]))))
                chosen.RemoveAt(i);
        return new EvictionPlan(node, [.. TasksOf(chosen)], AllocatedWithout(chosen));

        bool Fits(NodeAllocation allocated) => Preemptions.FitsWith(allocated, pending.Group, node);

        NodeAllocation AllocatedWithout(IEnumerable<PlacedTask[]> victimSets) =>
            TasksOf(victimSets).Aggregate(initial, (allocated, victim) => victim.SubtractFrom(allocated));
    }

    /// <summary>The tasks that are preempted together: the target and those that use its network or volumes.</summary>
    /// <returns>null if any of them is pinned to the node, or if the target is already stopping or itself uses another
    /// task's network or volumes</returns>
    private PlacedTask[]? VictimSetOf(PlacedTask target, ImmutableArray<PlacedTask> placedTasks)
    {
        if (target.IsStopping || target.Record is { Eviction: not null } or { Allocation.Shared.IsEmpty: false })
            return null;
        var dependents = SharedTasks.AllDependentsOf(target.Record, state);
        PlacedTask[] victims = dependents.Count == 0
            ? [target]
            : [target, .. placedTasks.Where(
                peer => !peer.IsStopping && dependents.Any(task => task.Id == peer.Record.Id))];
        return victims.Any(IsPinnedToNode) ? null : victims;
    }

    private bool IsPinnedToNode(PlacedTask placed) =>
        placed.Record.PinnedNode is not null || LocalData.Has(state, placed.Record);

    private static bool FreesLackingResource(
        PlacedTask[] victims, PendingGroup pending, NodeAllocation allocated, Candidate node)
    {
        var request = pending.Group.Request;
        var remaining = victims.Aggregate(allocated, (rest, victim) => victim.SubtractFrom(rest));
        if (remaining.NanoCpus < allocated.NanoCpus
            && !NodeFilters.HasRoomFor(request.NanoCpus, allocated.NanoCpus, node.Capacity.NanoCpus))
            return true;
        if (remaining.MemoryBytes < allocated.MemoryBytes
            && !NodeFilters.HasRoomFor(request.MemoryBytes, allocated.MemoryBytes, node.Capacity.MemoryBytes))
            return true;
        return request.Generic.Any(requested =>
        {
            var free = NodeAllocator.FreeOf(requested.Kind, node.Capacity, allocated);
            return free < requested.Count && free < NodeAllocator.FreeOf(requested.Kind, node.Capacity, remaining);
        });
    }

    /// <summary>Whether the donor of the last victim set can afford to lose all victims chosen from it.</summary>
    private bool CanSpare(PlacedTask[][] victimSets, double minShare)
    {
        var queue = QueueOf(victimSets[^1][0]);
        PlacedTask[][] setsOfQueue = [.. victimSets.Where(victims => QueueOf(victims[0]) == queue)];
        var lostByResource = TasksOf(setsOfQueue).SelectMany(victim => ResourceAmount.Of(victim.Spec))
            .AggregateBy(item => item.Resource, 0.0, (sum, item) => sum + item.Amount).ToDictionary();
        return setsOfQueue.All(victims => victims.SelectMany(victim => ResourceAmount.Of(victim.Spec))
            .Any(item => queue.CanSpare(item.Resource, lostByResource[item.Resource], minShare)));
    }

    /// <summary>Removes duplicates: a task that uses the network or volumes of two others is in two sets.</summary>
    private static IEnumerable<PlacedTask> TasksOf(IEnumerable<PlacedTask[]> victimSets) =>
        victimSets.SelectMany(victims => victims).DistinctBy(victim => victim.Record.Id);

    private QueueShare QueueOf(PlacedTask placed) => shares.Of(placed.Spec.Namespace);
}
