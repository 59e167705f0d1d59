using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Scheduling.Preemption;

/// <summary>Tasks that have to go so that another one has room on their node.</summary>
/// <param name="Victims">with their evictions</param>
public sealed record Preempted(ServiceTask For, Node Node, ImmutableArray<ServiceTask> Victims);

/// <summary>
/// Makes room for waiting tasks that may push others out: on the node where the fewest have to go, of these where they
/// matter least. What is on its way out already counts as gone, so nobody is pushed out twice for the same room.
/// </summary>
internal sealed class Preemptions(StateSnapshot state, CandidateTable table, DateTimeOffset now)
{
    /// <summary>Tasks that get a claim in one decision; the next one goes on.</summary>
    private const int MostAtOnce = 64;

    private readonly NodeOccupants _occupants = new(state);
    private readonly List<Preempted> _made = [];
    private readonly HashSet<(Candidate Candidate, ServiceId Service)> _kept = [];
    private readonly Dictionary<ServiceId, List<Candidate>> _claimed = [];
    private int _claims;

    private AvailabilityGate Gate => field ??= new(state, now);

    public IReadOnlyList<Preempted> Made => _made;

    public NodeOccupants Occupants => _occupants;

    /// <summary>When a claim of this decision stops counting on a task that has not stopped. That causes no event.
    /// </summary>
    public DateTimeOffset? Deadline { get; private set; }

    /// <summary>
    /// Finds room for tasks of a group that fit nowhere now, and keeps it from groups that come after.
    /// </summary>
    /// <param name="refused">why the first does not fit</param>
    /// <returns>for each task what it waits for</returns>
    public IEnumerable<string> MakeRoom(Preemptor who, ServiceTask[] tasks, string refused)
    {
        List<RoomPlan> plans = _claims >= MostAtOnce ? [] :
        [
            .. (who.Only is { } only ? [only] : table.All.ToArray())
                .Where(candidate => NodeFilters.Fixed.PassAll(who.Group, candidate))
                .Select(candidate => PlanFor(who, candidate)).OfType<RoomPlan>(),
        ];
        foreach (var task in tasks)
        {
            if (_claims >= MostAtOnce || BestOf(plans, task) is not { } best)
            {
                yield return refused;
                continue;
            }
            Take(who, best, task,
                $"preempted by {who.Group.Request.Spec.Name}.{task.Slot} (priority {who.Priority.Level})");
            _claims++;
            plans.RemoveAll(plan => plan == best || !who.Group.MeetsAffinities(plan.Candidate)
                || !who.Group.MeetsDependencies(plan.Candidate));
            if (PlanFor(who, best.Candidate) is { } next)
                plans.Add(next);
            yield return Waiting(best);
        }
    }

    /// <summary>Tasks of these services there are not pushed out: one that matters as much needs them.</summary>
    public void Keep(Candidate candidate, IEnumerable<ServiceId> services)
    {
        foreach (var service in services)
            _kept.Add((candidate, service));
    }

    /// <summary>Where tasks leave for this one already; else where it takes the least.</summary>
    private RoomPlan? BestOf(List<RoomPlan> plans, ServiceTask task)
    {
        if (plans.Count == 0)
            return null;
        if (plans.Find(plan => plan.Victims.IsEmpty && LeaveFor(plan.Candidate, task)) is { } claimed)
            return claimed;
        if (IsFollowing(task))
            return plans.Where(plan => plan.Victims.IsEmpty).Min();
        var best = plans.Min()!;
        return ExceedsBudget(best.Victims) ? plans.Where(plan => !ExceedsBudget(plan.Victims)).Min() ?? best : best;
    }

    /// <summary>The task that it replaces has room still, which may be its own soon: nobody goes yet.</summary>
    private bool IsFollowing(ServiceTask task) =>
        task.Restart?.Replaces is { } former && state.Task(former) is { NodeId: { } node } old
        && old.Status.State.HoldsResources() && state.Node(node)?.IsReady == true;

    private bool LeaveFor(Candidate candidate, ServiceTask task) =>
        _occupants.Of(candidate.Node).Any(occupant => occupant.Holder.Eviction?.For == task.Id);

    /// <returns>null unless it is enough to wait for the tasks that are leaving the node</returns>
    public RoomPlan? WithoutVictims(SpecialNodes group, Candidate candidate) =>
        UsageWithout(candidate, static _ => true) is var soon && FitsWith(soon, group, candidate)
            ? new RoomPlan(candidate, [], soon)
            : null;

    /// <summary>
    /// With queues, a preemption entitles its task to the capacity. The plan must therefore not count on capacity that
    /// another queue frees for its own restarts and updates.
    /// </summary>
    public NodeUsage UsageBeforeVictims(Preemptor who, Candidate candidate) => UsageWithout(candidate, leaving =>
        !who.HasQueue || leaving.Spec.Namespace == who.Group.Request.Spec.Namespace
        || leaving.Holder.Eviction?.For is not null);

    private NodeUsage UsageWithout(Candidate candidate, Func<Occupant, bool> counts) => _occupants.Of(candidate.Node)
        .Where(occupant => occupant.LeavesSoon(state, now) && counts(occupant))
        .Aggregate(candidate.Usage, (left, occupant) => occupant.LeftBy(left));

    private RoomPlan? PlanFor(Preemptor who, Candidate candidate)
    {
        if (WithoutVictims(who.Group, candidate) is { } free)
            return free;
        var occupants = _occupants.Of(candidate.Node);
        bool Fits(NodeUsage usage) => FitsWith(usage, who.Group, candidate);
        Occupant[] lower = [.. occupants.Where(occupant => !occupant.IsLeaving && occupant.Level < who.Priority.Level
            && occupant.Spec.Namespace == who.Group.Request.Spec.Namespace
            && !who.Needed.Contains(occupant.Holder.ServiceId)
            && Gate.ReasonToWait([occupant.Holder], StopCause.Preemption) is null
            && !_kept.Contains((candidate, occupant.Holder.ServiceId)))];
        if (lower.Length == 0)
            return null;
        var soon = UsageBeforeVictims(who, candidate);
        var plan = Among(lower);
        if (plan is not null && ExceedsBudget(plan.Victims))
            return Among([.. lower.Where(occupant => !ExceedsBudget([occupant]))]) ?? plan;
        return plan;

        RoomPlan? Among(Occupant[] some) => VictimSearch.Find(some, soon, Fits) is { } victims
            ? new RoomPlan(candidate, victims, victims.Aggregate(soon, (left, victim) => victim.LeftBy(left)))
            : null;
    }

    private bool ExceedsBudget(ImmutableArray<Occupant> victims) =>
        Gate.ExceedsBudget([.. victims.Select(victim => victim.Holder)], StopCause.Preemption);

    /// <summary>The filters look at the candidate: it is shown to them as it would be.</summary>
    public static bool FitsWith(NodeUsage usage, SpecialNodes group, Candidate candidate)
    {
        var actual = candidate.Usage;
        candidate.Usage = usage;
        var fits = NodeFilters.Room.PassAll(group, candidate) && NodeFilters.Group.PassAll(group, candidate);
        candidate.Usage = actual;
        return fits;
    }

    /// <summary>Marks the plan's victims, and keeps the capacity for the task during this decision.</summary>
    /// <param name="reason">for the victims</param>
    public void Take(Preemptor who, RoomPlan plan, ServiceTask task, string reason)
    {
        var node = plan.Candidate.Node;
        if (!plan.Victims.IsEmpty)
        {
            ServiceTask[] victims = [.. plan.Victims.Select(victim => victim.Holder)];
            if (StopPermit.Request(Gate, victims, StopCause.Preemption, out _) is not { } permit)
                return;
            _made.Add(new Preempted(task, node, [.. victims.Select(victim => permit.Evict(victim, reason, task.Id))]));
            _occupants.MarkLeaving(node, plan.Victims, victim => permit.Evict(victim, reason, task.Id));
        }
        // Until it is there nobody of lower priority gets that room.
        Claim(who, plan.Candidate, plan.Left);
        Keep(plan.Candidate, who.Needed);
        foreach (var leaving in _occupants.Of(node).Where(occupant => occupant.LeavesSoon(state, now)))
            if (now - leaving.Overdue(state, now) is var deadline && (Deadline is null || deadline < Deadline))
                Deadline = deadline;
    }

    /// <inheritdoc cref="SpecialNodes.Claim"/>
    public void Claim(Preemptor who, Candidate candidate, NodeUsage left)
    {
        who.Group.Claim(candidate, left);
        table.Journal.Add(candidate.Index);
        if (who.HasQueue && !_claimed.TryAdd(who.Group.Request.Service, [candidate]))
            _claimed[who.Group.Request.Service].Add(candidate);
    }

    /// <summary>Queues serve a group in slices, and each slice must respect the claims of those before it.</summary>
    public void AddClaimsTo(SpecialNodes group)
    {
        if (_claimed.TryGetValue(group.Request.Service, out var nodes))
            nodes.ForEach(group.AddClaim);
    }

    private static string Waiting(RoomPlan plan)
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

/// <summary>How room can be made on one node; the least is the best.</summary>
/// <param name="Victims">none: it is enough to wait for those that are leaving</param>
/// <param name="Left">the node's usage when all of them have gone</param>
internal sealed record RoomPlan(Candidate Candidate, ImmutableArray<Occupant> Victims, NodeUsage Left)
    : IComparable<RoomPlan>
{
    private int HighestLevel => Victims.IsEmpty ? int.MinValue : Victims.Max(victim => victim.Level);

    private DateTimeOffset Oldest =>
        Victims.IsEmpty ? DateTimeOffset.MaxValue : Victims.Min(victim => victim.Holder.Meta.CreatedAt);

    public int CompareTo(RoomPlan? other)
    {
        if (other is null)
            return 1;
        if (Victims.Length != other.Victims.Length)
            return Victims.Length.CompareTo(other.Victims.Length);
        if (HighestLevel != other.HighestLevel)
            return HighestLevel.CompareTo(other.HighestLevel);
        return Oldest != other.Oldest
            ? other.Oldest.CompareTo(Oldest)
            : Candidate.Tie.CompareTo(other.Candidate.Tie);
    }
}
