using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Queues;

/// <summary>Chooses the tasks to preempt so that a pending task (the preemptor) gets its fair share.</summary>
/// <remarks>A queue is a namespace under fair-share scheduling, as in Kueue. Its weighted share is its fraction of the
/// cluster divided by its weight. A donor is a victim's queue. In at least one resource that the victim reserves, the
/// donor must keep its guarantee and the minimum share of <see cref="MinDonorShareFor"/>.
/// For example, two queues of equal weight use 30 and 70 of 100 CPUs. The first may preempt until the second is down to
/// 50. A victim's replacement would take the second queue above 50 again, and could only preempt a queue that keeps
/// even more. So it cannot preempt in return, and there are no preemption loops.</remarks>
internal sealed class ReclaimPlanner(StateSnapshot state, Preemptions preemptions, QueueShares shares)
{
    /// <summary>The search ends when it has found this many nodes to choose from.</summary>
    private const int MaxPlans = 16;

    /// <summary>The weighted share that donors must keep: the fair share, or the share of the preemptor's queue with
    /// the new task if that is higher. It is 0 if the task is within its queue's guarantee, because donors then keep
    /// only their own guarantee.</summary>
    /// <returns>null if the task may not preempt, or no queue has a surplus</returns>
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
        var (chosen, remaining) = (new List<VictimSet>(), initial);
        var candidates = placedTasks.Where(placed => donorShares.ContainsKey(QueueOf(placed)));
        foreach (var placed in candidates.OrderByDescending(candidate => donorShares[QueueOf(candidate)]))
        {
            if (Fits(remaining))
                break;
            if (VictimSetOf(placed, placedTasks) is not { } victims)
                continue;
            if (!FreesLackingResource(victims, pending, remaining, node) || !DonorCanSpare(victims, chosen, minShare))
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

        bool Fits(NodeAllocation allocated) => NodeFilters.FitsWith(allocated, pending.Group, node);

        NodeAllocation AllocatedWithout(IEnumerable<VictimSet> sets) => PlacedTask.SubtractAll(TasksOf(sets), initial);
    }

    /// <returns>null if any task of the set is pinned to the node, or if the target is already stopping or itself uses
    /// another task's network or volumes</returns>
    private VictimSet? VictimSetOf(PlacedTask target, PlacedTask[] placedTasks)
    {
        if (target.IsStopping || target.Record is { Eviction: not null } or { Allocation.Shared.IsEmpty: false })
            return null;
        var dependents = SharedTasks.AllDependentsOf(target.Record, state);
        PlacedTask[] victims = dependents.Count == 0
            ? [target]
            : [target, .. placedTasks.Where(
                peer => !peer.IsStopping && dependents.Any(task => task.Id == peer.Record.Id))];
        return victims.Any(IsPinnedToNode) ? null : new VictimSet(QueueOf(target), victims);
    }

    private bool IsPinnedToNode(PlacedTask placed) =>
        placed.Record.PinnedNode is not null || LocalData.Has(state, placed.Record);

    private static bool FreesLackingResource(
        VictimSet victims, PendingGroup pending, NodeAllocation allocated, Candidate node)
    {
        var request = pending.Group.Request;
        var remaining = PlacedTask.SubtractAll(victims.Tasks, allocated);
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

    /// <summary>Whether the donor can afford to lose these victims in addition to those already chosen from it. Each of
    /// its sets must reserve some resource of which the donor keeps enough after losing all of them.</summary>
    private static bool DonorCanSpare(VictimSet victims, List<VictimSet> chosen, double minShare)
    {
        var donor = victims.Donor;
        VictimSet[] lostSets = [.. chosen.Where(set => set.Donor == donor), victims];
        var lostAmounts = TasksOf(lostSets).SelectMany(victim => ResourceAmount.Of(victim.Spec))
            .AggregateBy(item => item.Resource, 0.0, (sum, item) => sum + item.Amount).ToDictionary();
        return lostSets.All(set => set.Resources.Any(name => donor.CanSpare(name, lostAmounts[name], minShare)));
    }

    /// <summary>Removes duplicates: a task that uses the network or volumes of two others is in two sets.</summary>
    private static IEnumerable<PlacedTask> TasksOf(IEnumerable<VictimSet> sets) =>
        sets.SelectMany(set => set.Tasks).DistinctBy(victim => victim.Record.Id);

    private QueueShare QueueOf(PlacedTask placed) => shares.Of(placed.Spec.Namespace);

    /// <summary>Tasks that are preempted together: a target, and those that use its network or volumes.</summary>
    private sealed record VictimSet(QueueShare Donor, PlacedTask[] Tasks)
    {
        public IEnumerable<string> Resources =>
            Tasks.SelectMany(task => ResourceAmount.Of(task.Spec)).Select(item => item.Resource);
    }
}
