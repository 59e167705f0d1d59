namespace Orchestrator.Control.Scheduling.Preemption;

/// <summary>Chooses lower-priority victims for a group of identical tasks that fit on no node, as in kube-scheduler. It
/// makes one eviction plan per node (<see cref="Candidate"/>), and applies the best plan for each task.</summary>
internal sealed class PriorityPreemption(SchedulingCycle cycle, Preemptor preemptor)
{
    /// <summary>Limits the reservations in one cycle. The next cycle handles the remaining tasks.</summary>
    private const int MaxReservations = 64;

    private readonly Preemptions _preemptions = cycle.Preemptions;
    private readonly TaskGroupContext _group = preemptor.Group;

    private List<EvictionPlan> Plans => field ??= preemptor.NodesIn(cycle.Table)
        .Where(candidate => NodeFilters.Static.PassAll(_group, candidate))
        .Select(PlanFor).OfType<EvictionPlan>().ToList();

    /// <summary>Finds capacity for the task, evicts the victims, and reserves it against later tasks.</summary>
    /// <returns>the task's new pending reason; null if nothing was reserved</returns>
    public string? TryReserveFor(ServiceTask task)
    {
        if (_preemptions.PriorityReservations >= MaxReservations || BestPlanFor(task) is not { } best)
            return null;
        _preemptions.Apply(preemptor, best, task,
            $"preempted by {_group.Request.Spec.Name}.{task.Slot} (priority {preemptor.Priority.Level})");
        _preemptions.PriorityReservations++;
        // The reservation changes this node's plan, and may rule out other nodes for the next task.
        Plans.RemoveAll(plan =>
            plan == best || !_group.Affinities.AreMet(plan.Candidate) || !_group.Dependencies.AreMet(plan.Candidate));
        if (PlanFor(best.Candidate) is { } next)
            Plans.Add(next);
        return WaitingReason(best);
    }

    /// <summary>Prefers a node where victims are already stopping for this task, then the cheapest plan within the
    /// disruption budgets. A budget is exceeded only as a last resort.</summary>
    private EvictionPlan? BestPlanFor(ServiceTask task)
    {
        if (Plans.Count == 0)
            return null;
        if (Plans.Find(plan => plan.Victims.IsEmpty && HasVictimsFor(plan.Candidate, task)) is { } reserved)
            return reserved;
        if (HasLivePredecessor(task))
            return Plans.Where(plan => plan.Victims.IsEmpty).Min();
        var best = Plans.Min()!;
        return ExceedsBudget(best.Victims) ? Plans.Where(plan => !ExceedsBudget(plan.Victims)).Min() ?? best : best;
    }

    /// <summary>Whether the task that this one replaces still holds resources, which may be free soon.</summary>
    private bool HasLivePredecessor(ServiceTask task) => cycle.State.ReplacedTaskOf(task) is { NodeId: { } node } old
        && old.Status.State.HoldsResources() && cycle.State.Node(node)?.IsReady == true;

    private bool HasVictimsFor(Candidate candidate, ServiceTask task) =>
        _preemptions.PlacedTasks.Of(candidate.Node).Any(placed => placed.Record.Eviction?.Preemptor == task.Id);

    /// <summary>Chooses victims on one node, preferably within the disruption budgets; null if none suffice.</summary>
    private EvictionPlan? PlanFor(Candidate candidate)
    {
        if (_preemptions.PlanWithoutVictims(_group, candidate) is { } free)
            return free;
        PlacedTask[] preemptible =
            [.. _preemptions.PlacedTasks.Of(candidate.Node).Where(placed => MayPreempt(placed, candidate))];
        if (preemptible.Length == 0)
            return null;
        var plan = PlanAmong(preemptible, candidate);
        if (plan is not null && ExceedsBudget(plan.Victims))
            return PlanAmong([.. preemptible.Where(placed => !ExceedsBudget([placed]))], candidate) ?? plan;
        return plan;
    }

    private EvictionPlan? PlanAmong(PlacedTask[] tasks, Candidate candidate)
    {
        var before = _preemptions.AllocatedBeforeVictims(preemptor, candidate);
        var found = VictimSearch.Find(tasks, before, allocated => NodeFilters.FitsWith(allocated, _group, candidate));
        return found is { } victims ? new(candidate, victims, PlacedTask.SubtractAll(victims, before)) : null;
    }

    private bool MayPreempt(PlacedTask placed, Candidate candidate)
    {
        if (placed.IsStopping || placed.PriorityLevel >= preemptor.Priority.Level
            || placed.Spec.Namespace != _group.Request.Spec.Namespace)
            return false;
        return !preemptor.Needed.Contains(placed.Record.ServiceId) // the preemptor must run beside these services
            && _preemptions.DisruptionCheck.ReasonToWait([placed.Record], StopCause.Preemption) is null
            && !_preemptions.IsProtected(candidate, placed.Record.ServiceId);
    }

    private bool ExceedsBudget(ImmutableArray<PlacedTask> victims) =>
        _preemptions.DisruptionCheck.ExceedsBudget([.. victims.Select(victim => victim.Record)], StopCause.Preemption);

    private static string WaitingReason(EvictionPlan plan)
    {
        var name = plan.Candidate.Hostname;
        return plan.Victims.Length switch
        {
            0 => $"waiting for tasks on node {name} to stop",
            1 => $"waiting for a lower-priority task on node {name} to stop",
            var count => $"waiting for {count} lower-priority tasks on node {name} to stop",
        };
    }
}
