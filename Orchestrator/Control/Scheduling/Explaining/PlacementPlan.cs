using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Scheduling.Explaining;

/// <summary>A scheduling dry run for a service that has no tasks yet.</summary>
/// <param name="Tasks">the number of simulated tasks, at most <see cref="MaxPlanTasks"/></param>
/// <param name="Nodes">the nodes that get tasks, highest count first</param>
/// <param name="Explanation">for the first unplaceable task after all placements, or the first task if all fit</param>
public sealed record PlacementPlan(
    int Tasks, int Placed, ImmutableArray<(Node Node, int Tasks)> Nodes, Explanation Explanation)
{
    public const int MaxPlanTasks = 10_000;

    /// <summary>The immediate preemptions, each for one task that fits nowhere.</summary>
    public ImmutableArray<PreemptedTasks> Preemptions { get; init; } = [];

    /// <param name="state">holds the service and its revision, and none of its tasks</param>
    public static PlacementPlan Of(
        StateSnapshot state, Service service, DateTimeOffset now, UsageSnapshot? usage = null)
    {
        ServiceTask[] tasks = [.. TasksOf(state, service, now).Take(MaxPlanTasks)];
        var withTasks = Apply(state, tasks.Select(Change.Create));
        var decision = new Scheduler().Decide(withTasks, now, state.Index, usage: usage);
        var placements = decision.Placed.Where(placed => placed.Task.ServiceId == service.Id).ToArray();
        var tasksByNode = placements.CountBy(placed => placed.Node).Select(pair => (Node: pair.Key, Tasks: pair.Value))
            .OrderByDescending(item => item.Tasks).ThenBy(item => item.Node.Key, StringComparer.Ordinal);
        var toExplain = placements.Length == tasks.Length ? state : Apply(withTasks, decision.Placed.Select(Assign));
        var revision = toExplain.Revision(service.Id, service.TemplateRevision)!;
        var explanation = new Explainer(toExplain, now, usage).Explain(revision);
        var preemptions = decision.Preempted.Where(preemption => preemption.For.ServiceId == service.Id)
            .Select(preemption => new PreemptedTasks(preemption.Node, [.. preemption.Victims.Select(state.NameOf)]));
        return new(tasks.Length, placements.Length, [.. tasksByNode], explanation) { Preemptions = [.. preemptions] };
    }

    private static IEnumerable<ServiceTask> TasksOf(StateSnapshot state, Service service, DateTimeOffset now)
    {
        var mode = service.Spec.Mode;
        if (mode.IsGlobal)
            return state.Nodes.Values
                .Where(node => node.IsAvailable && NodeEligibility.RejectionOf(node, service.Spec) is null)
                .Select((node, at) => TaskOf(service, at + 1, now) with { Slot = 0, PinnedNode = node.Id });
        return Enumerable.Range(1, (int)Math.Min(MaxPlanTasks, mode.Concurrency))
            .Select(slot => TaskOf(service, slot, now));
    }

    private static ServiceTask TaskOf(Service service, int slot, DateTimeOffset now) => new()
    {
        Id = new TaskId($"{service.Id}-{slot}"),
        Meta = ObjectMeta.New(now),
        ServiceId = service.Id,
        Slot = slot,
        Revision = service.TemplateRevision,
        Status = new TaskStatus { State = TaskState.Pending, Timestamp = now },
    };

    private static Change Assign(Placed placed) => Change.Update(placed.Task with
    {
        NodeId = placed.Node.Id, Allocation = placed.Allocation, Addresses = placed.Addresses,
        Status = placed.Task.Status with { State = TaskState.Assigned },
    });

    private static StateSnapshot Apply(StateSnapshot state, IEnumerable<Change> changes)
    {
        var next = StateStore.After(state, new Transaction { Changes = [.. changes] }, out var rejection);
        Invariant.Require(next is not null, $"a plan's changes fit the state they are made on, but {rejection}");
        return next;
    }
}

/// <summary>The lower-priority tasks that one task would preempt.</summary>
/// <param name="Tasks">by name, <c>web.1</c></param>
public sealed record PreemptedTasks(Node Node, ImmutableArray<string> Tasks);
