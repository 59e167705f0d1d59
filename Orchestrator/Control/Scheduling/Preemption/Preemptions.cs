using Orchestrator.Control.Safety;

namespace Orchestrator.Control.Scheduling.Preemption;

/// <summary>The tasks to evict from a node so that another task fits there.</summary>
/// <param name="Victims">already marked as evicted</param>
public sealed record Preempted(ServiceTask For, Node Node, ImmutableArray<ServiceTask> Victims);

/// <summary>Applies and records the preemptions of one scheduling cycle. The victims are chosen elsewhere: by
/// <see cref="PriorityPreemption"/>, or by fair-share queues that reclaim capacity. The capacity that victims free is
/// reserved for one pending task (the preemptor) until the cycle ends. A <see cref="Candidate"/> is a node.</summary>
/// <remarks>The resources of a stopping task count as free until its stop is overdue, so that no task is evicted
/// needlessly.</remarks>
internal sealed class Preemptions(StateSnapshot state, DateTimeOffset now)
{
    private readonly List<Preempted> _preempted = [];
    private readonly HashSet<(Candidate Candidate, ServiceId Service)> _protected = [];
    private readonly Dictionary<ServiceId, List<Candidate>> _reservedNodes = [];

    public DisruptionCheck DisruptionCheck => field ??= new(state, now);

    public IReadOnlyList<Preempted> Planned => _preempted;

    public PlacedTaskCache PlacedTasks { get; } = new(state);

    /// <summary>The number of tasks for which <see cref="PriorityPreemption"/> has reserved capacity.</summary>
    public int PriorityReservations { get; set; }

    /// <summary>When the wait for a stopping task first times out. No event signals this timeout.</summary>
    public DateTimeOffset? Deadline { get; private set; }

    /// <returns>null unless the group's next task fits once all of the node's stopping tasks have ended</returns>
    public EvictionPlan? PlanWithoutVictims(TaskGroupContext group, Candidate candidate)
    {
        var allocated = PlacedTask.SubtractAll(StoppingOn(candidate), candidate.Allocated);
        return NodeFilters.FitsWith(allocated, group, candidate) ? new EvictionPlan(candidate, [], allocated) : null;
    }

    /// <summary>Where a search for victims starts: the node's allocation without its stopping tasks. With fair-share
    /// queues, a stopping task of another namespace still counts unless it was preempted, because its capacity belongs
    /// to its restart or update.</summary>
    public NodeAllocation AllocatedBeforeVictims(Preemptor preemptor, Candidate candidate)
    {
        var gone = StoppingOn(candidate).Where(stopping => !preemptor.AreQueuesEnabled
            || stopping.Spec.Namespace == preemptor.Group.Request.Spec.Namespace
            || stopping.Record.Eviction?.Preemptor is not null);
        return PlacedTask.SubtractAll(gone, candidate.Allocated);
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
        foreach (var deadline in StoppingOn(plan.Candidate).Select(stopping => stopping.StopDeadline(state)))
            if (Deadline is null || deadline < Deadline)
                Deadline = deadline;
    }

    public void ReserveCapacity(Preemptor preemptor, Candidate candidate, NodeAllocation allocatedAfterStops)
    {
        preemptor.Group.Reserve(candidate, allocatedAfterStops);
        if (preemptor.AreQueuesEnabled)
            (_reservedNodes.Entry(preemptor.Group.Request.Service) ??= []).Add(candidate);
    }

    /// <summary>Counts the service's earlier reservations, because fair-share queues schedule it in batches.</summary>
    public void CountReservationsIn(TaskGroupContext group) =>
        _reservedNodes.GetValueOrDefault(group.Request.Service)?.ForEach(group.CountReservedTask);

    /// <summary>Exempts these services' tasks on the node: a task of equal or higher priority needs them.</summary>
    public void Protect(Candidate candidate, IEnumerable<ServiceId> services)
    {
        foreach (var service in services)
            _protected.Add((candidate, service));
    }

    public bool IsProtected(Candidate candidate, ServiceId service) => _protected.Contains((candidate, service));

    private IEnumerable<PlacedTask> StoppingOn(Candidate candidate) =>
        PlacedTasks.Of(candidate.Node).Where(placed => placed.StopsSoon(state, now));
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
