using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Queues;

/// <summary>Chooses the tasks to preempt so that a pending task (the claimant) gets its fair share.</summary>
/// <remarks>
/// A queue is a namespace under fair-share scheduling, as in Kueue. Its level is its weighted share: its fraction of
/// the cluster divided by its weight. A donor is a queue whose tasks (the victims) are preempted. For each victim, the
/// donor must keep its guaranteed amount and a minimum level in at least one resource that the victim reserves. This
/// prevents preemption loops: the victim's replacement would exceed both, so it cannot preempt the claimant in return.
/// </remarks>
internal sealed class ReclaimPlanner(StateSnapshot state, Preemptions preemptions, QueueShares shares)
{
    /// <summary>The search ends when it has found this many nodes to choose from.</summary>
    private const int MaxPlans = 16;

    /// <summary>The weighted share that donors must keep: the fair one, or the claimant's new one if higher.</summary>
    /// <returns>0 for a task within its guarantee; null if it may not preempt, or no queue has a surplus</returns>
    public double? MinDonorLevelFor(Claimant claimant)
    {
        var (queue, demand) = (claimant.Queue, claimant.Demand);
        if (demand.IsEmpty || queue.Settings.Reclaim == ReclaimPolicy.Never)
            return null;
        var isGuaranteed = queue.FitsGuarantee(demand);
        if (!isGuaranteed && queue.Settings.Reclaim != ReclaimPolicy.FairShare)
            return null;
        var minLevel = isGuaranteed ? 0 : Math.Max(shares.FairLevel, queue.LevelWith(demand, 1));
        return shares.All.Any(other => other != queue && other.HasSurplus(minLevel)) ? minLevel : null;
    }

    /// <summary>Prefers a plan without victims, then the donors with the largest shares, then fewer victims.</summary>
    public EvictionPlan? Plan(Claimant claimant, List<Candidate> nodes, double minLevel)
    {
        foreach (var node in nodes)
            if (preemptions.PlanWithoutVictims(claimant.Group, node) is { } free)
                return free;
        var donorLevels = shares.All.Where(other => other != claimant.Queue && other.HasSurplus(minLevel))
            .ToDictionary(queue => queue, queue => queue.RetainedLevel());
        var plans = nodes.Select(node => PlanOn(node, claimant, donorLevels, minLevel)).OfType<EvictionPlan>();
        return plans.Take(MaxPlans).OrderByDescending(plan => plan.Victims.Min(victim => donorLevels[QueueOf(victim)]))
            .ThenBy(plan => plan).FirstOrDefault();
    }

    /// <summary>Adds victims, largest donor share first, until the task fits. Then drops redundant victims.</summary>
    private EvictionPlan? PlanOn(
        Candidate node, Claimant claimant, Dictionary<QueueShare, double> donorLevels, double minLevel)
    {
        var occupants = preemptions.Occupants.Of(node.Node);
        var initial = preemptions.UsageBeforeVictims(claimant.Preemptor, node);
        var (chosen, usageLeft) = (new List<Occupant[]>(), initial);
        var candidates = occupants.Where(occupant => donorLevels.ContainsKey(QueueOf(occupant)));
        foreach (var occupant in candidates.OrderByDescending(candidate => donorLevels[QueueOf(candidate)]))
        {
            if (Fits(usageLeft))
                break;
            if (VictimSetOf(occupant, occupants) is not { } victims
                || !FreesLackingResource(victims, claimant, usageLeft, node)
                || !CanSpare([.. chosen, victims], minLevel))
                continue;
            chosen.Add(victims);
            usageLeft = UsageWithout(chosen);
        }
        if (chosen.Count == 0 || !Fits(usageLeft))
            return null;
        for (var i = chosen.Count - 1; i >= 0 && chosen.Count > 1; i--)
            if (Fits(UsageWithout(chosen.Where(victims => victims != chosen[i]))))
                chosen.RemoveAt(i);
        return new EvictionPlan(node, [.. TasksOf(chosen)], UsageWithout(chosen));

        bool Fits(NodeUsage usage) => Preemptions.FitsWith(usage, claimant.Group, node);

        NodeUsage UsageWithout(IEnumerable<Occupant[]> victimSets) =>
            TasksOf(victimSets).Aggregate(initial, (usage, victim) => victim.SubtractFrom(usage));
    }

    /// <summary>The tasks that are preempted together: the target and those that use its network or volumes.</summary>
    /// <returns>null if any of them is pinned to the node, or if the target is already stopping or itself uses another
    /// task's network or volumes</returns>
    private Occupant[]? VictimSetOf(Occupant target, ImmutableArray<Occupant> occupants)
    {
        if (target.IsStopping || target.Holder.Eviction is not null || target.Holder.Grant is { Shared.IsEmpty: false })
            return null;
        var dependents = SharedTasks.AllDependentsOf(target.Holder, state);
        Occupant[] victims = dependents.Count == 0
            ? [target]
            : [target, .. occupants.Where(
                peer => !peer.IsStopping && dependents.Any(task => task.Id == peer.Holder.Id))];
        return victims.Any(IsPinnedToNode) ? null : victims;
    }

    private bool IsPinnedToNode(Occupant occupant) =>
        occupant.Holder.PinnedNode is not null || LocalData.Has(state, occupant.Holder);

    private static bool FreesLackingResource(Occupant[] victims, Claimant claimant, NodeUsage usage, Candidate node)
    {
        var request = claimant.Group.Request;
        var usageLeft = victims.Aggregate(usage, (rest, victim) => victim.SubtractFrom(rest));
        if (usageLeft.NanoCpus < usage.NanoCpus
            && !NodeFilters.HasRoomFor(request.NanoCpus, usage.NanoCpus, node.Capacity.NanoCpus))
            return true;
        if (usageLeft.MemoryBytes < usage.MemoryBytes
            && !NodeFilters.HasRoomFor(request.MemoryBytes, usage.MemoryBytes, node.Capacity.MemoryBytes))
            return true;
        return request.Generic.Any(wanted =>
        {
            var free = Grants.FreeOf(wanted.Kind, node.Capacity, usage);
            return free < wanted.Count && free < Grants.FreeOf(wanted.Kind, node.Capacity, usageLeft);
        });
    }

    /// <summary>Whether the donor of the last victim set can afford to lose all victims chosen from it.</summary>
    private bool CanSpare(Occupant[][] victimSets, double minLevel)
    {
        var queue = QueueOf(victimSets[^1][0]);
        Occupant[][] donorSets = [.. victimSets.Where(victims => QueueOf(victims[0]) == queue)];
        var lostByResource = TasksOf(donorSets).SelectMany(victim => Demand.Of(victim.Spec))
            .AggregateBy(item => item.Resource, 0.0, (sum, item) => sum + item.Amount).ToDictionary();
        return donorSets.All(victims => victims.SelectMany(victim => Demand.Of(victim.Spec))
            .Any(item => queue.CanSpare(item.Resource, lostByResource[item.Resource], minLevel)));
    }

    /// <summary>Removes duplicates: a task that uses the network or volumes of two others is in two sets.</summary>
    private static IEnumerable<Occupant> TasksOf(IEnumerable<Occupant[]> victimSets) =>
        victimSets.SelectMany(victims => victims).DistinctBy(victim => victim.Holder.Id);

    private QueueShare QueueOf(Occupant occupant) => shares.Of(occupant.Spec.Namespace);
}
