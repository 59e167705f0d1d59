using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Scheduling.Preemption;

/// <summary>The tasks to evict from a node so that another task fits there.</summary>
/// <param name="Victims">already marked as evicted</param>
public sealed record Preempted(ServiceTask For, Node Node, ImmutableArray<ServiceTask> Victims);

/// <summary>Priority preemption for one scheduling cycle, as in kube-scheduler. A <see cref="Candidate"/> is a node.
/// The resources of a stopping task count as free until its stop is overdue (see <c>StopsSoon</c>), so that no task is
/// evicted needlessly. The freed capacity is reserved for one pending task until the cycle ends.</summary>
internal sealed class Preemptions(StateSnapshot state, CandidateTable table, DateTimeOffset now)
{
    /// <summary>Limits the reservations in one cycle. The next cycle handles the remaining tasks.</summary>
    private const int MaxReservations = 64;

    private readonly List<Preempted> _preempted = [];
    private readonly HashSet<(Candidate Candidate, ServiceId Service)> _protected = [];
    private readonly Dictionary<ServiceId, List<Candidate>> _reservedNodes = [];
    private int _reservationCount;

    private DisruptionCheck DisruptionCheck => field ??= new(state, now);

    public IReadOnlyList<Preempted> Planned => _preempted;

    public PlacedTaskCache PlacedTasks { get; } = new(state);

    /// <summary>When the wait for a stopping task first times out. No event signals this timeout.</summary>
    public DateTimeOffset? Deadline { get; private set; }

    /// <summary>Finds capacity for identical tasks that fit on no node, and reserves it against later tasks.</summary>
    /// <param name="pendingReason">why the first task does not fit</param>
    /// <returns>the pending reason for each task</returns>
    public IEnumerable<string> Preempt(Preemptor preemptor, ServiceTask[] tasks, string pendingReason)
    {
        List<EvictionPlan> plans = _reservationCount >= MaxReservations ? [] : [.. PlansFor(preemptor)];
        foreach (var task in tasks)
        {
            if (_reservationCount >= MaxReservations || BestOf(plans, task) is not { } best)
            {
                yield return pendingReason;
                continue;
            }
            Apply(preemptor, best, task,
                $"preempted by {preemptor.Group.Request.Spec.Name}.{task.Slot} (priority {preemptor.Priority.Level})");
            _reservationCount++;
            // The reservation changes this node's plan, and may rule out other nodes for the next task.
            plans.RemoveAll(plan => plan == best || !preemptor.Group.MeetsAffinities(plan.Candidate)
                || !preemptor.Group.MeetsDependencies(plan.Candidate));
            if (PlanFor(preemptor, best.Candidate) is { } next)
                plans.Add(next);
            yield return WaitingReason(best);
        }
    }

    private IEnumerable<EvictionPlan> PlansFor(Preemptor preemptor) =>
        (preemptor.OnlyNode is { } only ? [only] : table.All.ToArray())
            .Where(candidate => NodeFilters.Static.PassAll(preemptor.Group, candidate))
            .Select(candidate => PlanFor(preemptor, candidate)).OfType<EvictionPlan>();

    /// <summary>Exempts these services' tasks on the node: a task of equal or higher priority needs them.</summary>
    public void Protect(Candidate candidate, IEnumerable<ServiceId> services)
    {
        foreach (var service in services)
            _protected.Add((candidate, service));
    }

    /// <summary>Prefers a node where victims are already stopping for this task, then the cheapest plan within the
    /// disruption budgets. A budget is exceeded only as a last resort.</summary>
    private EvictionPlan? BestOf(List<EvictionPlan> plans, ServiceTask task)
    {
        if (plans.Count == 0)
            return null;
        if (plans.Find(plan => plan.Victims.IsEmpty && HasVictimsFor(plan.Candidate, task)) is { } reserved)
            return reserved;
        if (HasLivePredecessor(task))
            return plans.Where(plan => plan.Victims.IsEmpty).Min();
        var best = plans.Min()!;
        return ExceedsBudget(best.Victims) ? plans.Where(plan => !ExceedsBudget(plan.Victims)).Min() ?? best : best;
    }

    /// <summary>Whether the task that this one replaces still holds resources, which may be free soon.</summary>
    private bool HasLivePredecessor(ServiceTask task) =>
        task.Restart?.Replaces is { } replaced && state.Task(replaced) is { NodeId: { } node } old
        && old.Status.State.HoldsResources() && state.Node(node)?.IsReady == true;

    private bool HasVictimsFor(Candidate candidate, ServiceTask task) =>
        PlacedTasks.Of(candidate.Node).Any(placed => placed.Record.Eviction?.Preemptor == task.Id);

    /// <returns>null unless the group's next task fits once the node's stopping tasks have ended</returns>
    public EvictionPlan? PlanWithoutVictims(TaskGroupContext group, Candidate candidate)
    {
        var allocated = AllocatedWithoutStopping(candidate, static _ => true);
        return FitsWith(allocated, group, candidate) ? new EvictionPlan(candidate, [], allocated) : null;
    }

    /// <summary>The node's allocation without its stopping tasks. With fair-share queues, a stopping task of another
    /// namespace still counts unless it was preempted: its capacity belongs to its restart or update.</summary>
    public NodeAllocation AllocatedBeforeVictims(Preemptor preemptor, Candidate candidate) =>
        AllocatedWithoutStopping(candidate, stopping => !preemptor.AreQueuesEnabled
            || stopping.Spec.Namespace == preemptor.Group.Request.Spec.Namespace
            || stopping.Record.Eviction?.Preemptor is not null);

    private NodeAllocation AllocatedWithoutStopping(Candidate candidate, Func<PlacedTask, bool> isCountedAsGone) =>
        PlacedTasks.Of(candidate.Node).Where(placed => placed.StopsSoon(state, now) && isCountedAsGone(placed))
            .Aggregate(candidate.Allocated, (allocated, placed) => placed.SubtractFrom(allocated));

    /// <summary>Chooses victims on one node, preferably within the disruption budgets; null if none suffice.</summary>
    private EvictionPlan? PlanFor(Preemptor preemptor, Candidate candidate)
    {
        if (PlanWithoutVictims(preemptor.Group, candidate) is { } free)
            return free;
        PlacedTask[] preemptible =
            [.. PlacedTasks.Of(candidate.Node).Where(placed => MayPreempt(preemptor, placed, candidate))];
        if (preemptible.Length == 0)
            return null;
        var allocatedBefore = AllocatedBeforeVictims(preemptor, candidate);
        var plan = PlanAmong(preemptible);
        if (plan is not null && ExceedsBudget(plan.Victims))
            return PlanAmong([.. preemptible.Where(placed => !ExceedsBudget([placed]))]) ?? plan;
        return plan;

        bool Fits(NodeAllocation allocated) => FitsWith(allocated, preemptor.Group, candidate);

        EvictionPlan? PlanAmong(PlacedTask[] tasks) => VictimSearch.Find(tasks, allocatedBefore, Fits) is { } victims
            ? new EvictionPlan(
                candidate, victims, victims.Aggregate(allocatedBefore, (rest, victim) => victim.SubtractFrom(rest)))
            : null;
    }

    private bool MayPreempt(Preemptor preemptor, PlacedTask placed, Candidate candidate)
    {
        if (placed.IsStopping || placed.PriorityLevel >= preemptor.Priority.Level
            || placed.Spec.Namespace != preemptor.Group.Request.Spec.Namespace)
            return false;
        return !preemptor.Needed.Contains(placed.Record.ServiceId) // the preemptor must run beside these services
            && DisruptionCheck.ReasonToWait([placed.Record], StopCause.Preemption) is null
            && !_protected.Contains((candidate, placed.Record.ServiceId));
    }

    private bool ExceedsBudget(ImmutableArray<PlacedTask> victims) =>
        DisruptionCheck.ExceedsBudget([.. victims.Select(victim => victim.Record)], StopCause.Preemption);

    public static bool FitsWith(NodeAllocation allocated, TaskGroupContext group, Candidate candidate)
    {
        var actual = candidate.Allocated;
        candidate.Allocated = allocated;
        var fits = NodeFilters.Capacity.PassAll(group, candidate) && NodeFilters.Group.PassAll(group, candidate);
        candidate.Allocated = actual;
        return fits;
    }

    /// <summary>Marks the plan's victims as evicted, and reserves their capacity for the task in this cycle.</summary>
    public void Apply(Preemptor preemptor, EvictionPlan plan, ServiceTask task, string reason)
    {
        var node = plan.Candidate.Node;
        if (!plan.Victims.IsEmpty)
        {
            ServiceTask[] victims = [.. plan.Victims.Select(victim => victim.Record)];
            if (StopPermit.Request(DisruptionCheck, victims, StopCause.Preemption, out _) is not { } permit)
                return;
            _preempted.Add(
                new Preempted(task, node, [.. victims.Select(victim => permit.Evict(victim, reason, task.Id))]));
            PlacedTasks.MarkStopping(node, plan.Victims, victim => permit.Evict(victim, reason, task.Id));
        }
        // Keeps lower-priority tasks from taking the capacity before this task is placed.
        ReserveCapacity(preemptor, plan.Candidate, plan.Remaining);
        Protect(plan.Candidate, preemptor.Needed);
        UpdateDeadline(node);
    }

    private void UpdateDeadline(Node node)
    {
        foreach (var stopping in PlacedTasks.Of(node).Where(placed => placed.StopsSoon(state, now)))
        {
            var deadline = now - stopping.Overdue(state, now);
            if (Deadline is null || deadline < Deadline)
                Deadline = deadline;
        }
    }

    public void ReserveCapacity(Preemptor preemptor, Candidate candidate, NodeAllocation allocatedAfterStops)
    {
        preemptor.Group.Reserve(candidate, allocatedAfterStops);
        table.ChangeLog.Add(candidate.Index); // makes the cached node rankings refresh this node
        if (preemptor.AreQueuesEnabled && !_reservedNodes.TryAdd(preemptor.Group.Request.Service, [candidate]))
            _reservedNodes[preemptor.Group.Request.Service].Add(candidate);
    }

    /// <summary>Repeats the service's earlier reservations, because fair-share queues schedule it in batches.</summary>
    public void AddReservationsTo(TaskGroupContext group) =>
        _reservedNodes.GetValueOrDefault(group.Request.Service)?.ForEach(group.AddReservation);

    private static string WaitingReason(EvictionPlan plan)
    {
        var name = plan.Candidate.Node.Description.Hostname;
        return plan.Victims.Length switch
        {
            0 => $"waiting for tasks on node {name} to stop",
            1 => $"waiting for a lower-priority task on node {name} to stop",
            var count => $"waiting for {count} lower-priority tasks on node {name} to stop",
        };
    }
}

/// <summary>A plan to free capacity on one node. The best sorts first: the fewest victims, then the lowest victim
/// priority, then the youngest victims.</summary>
/// <param name="Victims">empty if waiting for the stopping tasks is enough</param>
/// <param name="Remaining">the node's allocation after the victims and the stopping tasks are gone</param>
internal sealed record EvictionPlan(Candidate Candidate, ImmutableArray<PlacedTask> Victims, NodeAllocation Remaining)
    : IComparable<EvictionPlan>
{
    private int TopPriority => Victims.IsEmpty ? int.MinValue : Victims.Max(victim => victim.PriorityLevel);

    private DateTimeOffset Oldest =>
        Victims.IsEmpty ? DateTimeOffset.MaxValue : Victims.Min(victim => victim.Record.Meta.CreatedAt);

    public int CompareTo(EvictionPlan? other)
    {
        if (other is null)
            return 1;
        if (Victims.Length != other.Victims.Length)
            return Victims.Length.CompareTo(other.Victims.Length);
        if (TopPriority != other.TopPriority)
            return TopPriority.CompareTo(other.TopPriority);
        return Oldest != other.Oldest
            ? other.Oldest.CompareTo(Oldest)
            : Candidate.TieBreaker.CompareTo(other.Candidate.TieBreaker);
    }
}
