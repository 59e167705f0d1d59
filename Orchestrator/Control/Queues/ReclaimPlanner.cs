using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Queues;

/// <summary>Chooses the tasks of other queues that are preempted for a waiting task.</summary>
/// <remarks>
/// Without the victims, a queue must keep its guarantee and the floor in a resource that each victim reserves. The
/// victim's replacement is then beyond both, so it cannot reclaim the capacity in turn.
/// </remarks>
internal sealed class ReclaimPlanner(StateSnapshot state, Preemptions preemptions, QueueShares shares)
{
    /// <summary>The search ends when it has found this many nodes to choose from.</summary>
    private const int MaxPlans = 16;

    /// <returns>
    /// the level that the victims' queues must keep, which is 0 for a task within its guarantee; null if the task may
    /// not reclaim, or no queue has anything to give
    /// </returns>
    public double? FloorFor(Claimant claimant)
    {
        var (queue, demand) = (claimant.Queue, claimant.Demand);
        double? floor = demand.IsEmpty || queue.Settings.Reclaim == ReclaimPolicy.Never ? null
            : queue.Covers(demand) ? 0
            : queue.Settings.Reclaim == ReclaimPolicy.FairShare ? Math.Max(shares.FairLevel, queue.LevelWith(demand, 1))
            : null;
        return floor is { } level && shares.All.Any(other => other != queue && other.HasSurplus(level)) ? floor : null;
    }

    /// <summary>Prefers no victims, then victims from the queues with the highest shares, then the fewest.</summary>
    public EvictionPlan? Plan(Claimant claimant, List<Candidate> nodes, double floor)
    {
        foreach (var node in nodes)
            if (preemptions.WithoutVictims(claimant.Group, node) is { } free)
                return free;
        var donors = shares.All.Where(other => other != claimant.Queue && other.HasSurplus(floor))
            .ToDictionary(queue => queue, queue => queue.StayingLevel());
        return nodes.Select(node => PlanOn(node, claimant, donors, floor)).OfType<EvictionPlan>().Take(MaxPlans)
            .OrderByDescending(plan => plan.Victims.Min(victim => donors[QueueOf(victim)])).ThenBy(plan => plan)
            .FirstOrDefault();
    }

    private EvictionPlan? PlanOn(Candidate node, Claimant claimant, Dictionary<QueueShare, double> donors, double floor)
    {
        var occupants = preemptions.Occupants.Of(node.Node);
        var start = preemptions.UsageBeforeVictims(claimant.Who, node);
        var (chosen, left) = (new List<Occupant[]>(), start);
        foreach (var occupant in occupants.Where(one => donors.ContainsKey(QueueOf(one)))
            .OrderByDescending(one => donors[QueueOf(one)]))
        {
            if (Fits(left))
                break;
            if (WithSharers(occupant, occupants) is not { } unit || !Helps(unit, claimant, left, node)
                || !CanSpare([.. chosen, unit], floor))
                continue;
            chosen.Add(unit);
            left = Without(chosen);
        }
        if (chosen.Count == 0 || !Fits(left))
            return null;
        for (var at = chosen.Count - 1; at >= 0 && chosen.Count > 1; at--)
            if (Fits(Without(chosen.Where(unit => unit != chosen[at]))))
                chosen.RemoveAt(at);
        return new EvictionPlan(node, [.. TasksOf(chosen)], Without(chosen));

        bool Fits(NodeUsage usage) => Preemptions.FitsWith(usage, claimant.Group, node);

        NodeUsage Without(IEnumerable<Occupant[]> units) =>
            TasksOf(units).Aggregate(start, (usage, victim) => victim.LeftBy(usage));
    }

    /// <summary>A task is preempted together with its sharers, and a sharer only with its task.</summary>
    /// <returns>null if one of them must stay</returns>
    private Occupant[]? WithSharers(Occupant target, ImmutableArray<Occupant> occupants)
    {
        if (target.IsLeaving || target.Holder.Eviction is not null || target.Holder.Grant is { Shared.IsEmpty: false })
            return null;
        var sharers = SharedTasks.FollowersOf(target.Holder, state);
        Occupant[] unit = sharers.Count == 0
            ? [target]
            : [target, .. occupants.Where(one => !one.IsLeaving && sharers.Any(task => task.Id == one.Holder.Id))];
        return unit.Any(IsBoundToNode) ? null : unit;
    }

    /// <summary>Its replacement could not run elsewhere, or only without its data.</summary>
    private bool IsBoundToNode(Occupant occupant) =>
        occupant.Holder.OnlyNode is not null || LocalData.Has(state, occupant.Holder);

    /// <summary>The unit frees a resource that the claimant still lacks.</summary>
    private static bool Helps(Occupant[] unit, Claimant claimant, NodeUsage usage, Candidate node)
    {
        var (request, left) = (claimant.Group.Request, unit.Aggregate(usage, (rest, one) => one.LeftBy(rest)));
        return (left.NanoCpus < usage.NanoCpus
                && !NodeFilters.Fits(request.NanoCpus, usage.NanoCpus, node.Capacity.NanoCpus))
            || (left.MemoryBytes < usage.MemoryBytes
                && !NodeFilters.Fits(request.MemoryBytes, usage.MemoryBytes, node.Capacity.MemoryBytes))
            || request.Generic.Any(wanted => Grants.FreeOf(wanted.Kind, node.Capacity, usage) is var free
                && free < wanted.Count && free < Grants.FreeOf(wanted.Kind, node.Capacity, left));
    }

    /// <summary>Checks the units of the last one's queue; the others are not affected by it.</summary>
    private bool CanSpare(Occupant[][] units, double floor)
    {
        var queue = QueueOf(units[^1][0]);
        Occupant[][] own = [.. units.Where(unit => QueueOf(unit[0]) == queue)];
        var lost = TasksOf(own).SelectMany(victim => Demand.Of(victim.Spec))
            .AggregateBy(one => one.Resource, 0.0, (sum, one) => sum + one.Amount).ToDictionary();
        return own.All(unit => unit.SelectMany(victim => Demand.Of(victim.Spec))
            .Any(one => queue.CanSpare(one.Resource, lost[one.Resource], floor)));
    }

    /// <summary>A sharer of two tasks is in both units.</summary>
    private static IEnumerable<Occupant> TasksOf(IEnumerable<Occupant[]> units) =>
        units.SelectMany(unit => unit).DistinctBy(victim => victim.Holder.Id);

    private QueueShare QueueOf(Occupant occupant) => shares.Of(occupant.Spec.Namespace);
}
