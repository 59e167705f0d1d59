using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Scheduling.Preemption;

namespace Orchestrator.Control.Scheduling;

/// <summary>One scheduler pass over the pending tasks, which the caller places in groups of identical tasks. The cycle
/// has the state that all groups share, so each placement is visible to later ones, and collects the results.</summary>
/// <param name="tasks">all pending tasks; a task's position in this array is its index</param>
internal sealed class SchedulingCycle(
    StateSnapshot state, CycleNetworks networks, RankingCache rankings, DateTimeOffset now, ServiceTask[] tasks)
{
    private readonly Placed?[] _placements = new Placed?[tasks.Length];
    private readonly Dictionary<int, string> _pendingReasons = [];
    private readonly Dictionary<TaskId, Nomination> _nominations = [];
    private DateTimeOffset? _requeueAt;

    /// <summary>For the random strategy.</summary>
    public ulong Seed { get; init; }

    /// <inheritdoc cref="Scheduler.StackDelay"/>
    public TimeSpan StackDelay { get; init; }

    public StateSnapshot State => state;

    public DateTimeOffset Now => now;

    public ServiceTask[] Tasks => tasks;

    public CycleNetworks Networks => networks;

    public RankingCache Rankings => rankings;

    public CandidateTable Table => rankings.Table;

    public Colocation Colocation { get; } = new(state, rankings.Table);

    public Preemptions Preemptions { get; } = new(state, now);

    public VolumeLocator Volumes => field ??= new(state, now);

    /// <summary>The reservations and host ports of stopped tasks, kept for their replacements.</summary>
    public RetainedResources Retained { get; } = RetainedResources.AddTo(rankings.Table, state);

    /// <summary>Places the group's tasks. Each task that does not fit stays pending, with a reason.</summary>
    /// <param name="blocked">If given, it receives the tasks that do not fit, and the caller (a fair-share queue)
    /// decides on preemption. Otherwise these tasks preempt by priority.</param>
    /// <returns>the events that could make the remaining tasks schedulable; none if all are placed</returns>
    public RequeueEvents Place(TaskGroup group, List<BlockedTasks>? blocked = null)
    {
        if (Retained.IsEmpty)
            return new GroupPlacement(this, group, blocked).PlaceAll();
        Retained.RestoreUnused();
        ReleaseRetainedFor(group);
        var events = new GroupPlacement(this, group, blocked).PlaceAll();
        // Retained resources also become free when a replacement is placed, or when a volume move ends.
        var lacksResources = events.HasFlag(RequeueEvents.TaskEnds);
        return lacksResources ? events | RequeueEvents.TaskPlaced | RequeueEvents.Volumes : events;
    }

    /// <summary>Builds a group's context, including this cycle's placements and reserved capacity.</summary>
    public TaskGroupContext ContextFor(SchedulingRequest request)
    {
        var context = new TaskGroupContext(request, Table, Colocation, networks).LoadFromState(state, now);
        foreach (var (_, node) in Colocation.Placed.Of(request.Service))
            context.AddTasks(Table[node], 1);
        Preemptions.CountReservationsIn(context);
        Retained.CountTasksIn(context);
        return context;
    }

    public void Accept(int index, Placed placement) => _placements[index] = placement;

    public bool IsPlaced(int index) => _placements[index] is not null;

    /// <summary>Sets or replaces the reason why the task stays pending.</summary>
    public void Reject(int index, string reason) => _pendingReasons[index] = reason;

    public string? ReasonOf(int index) => _pendingReasons.GetValueOrDefault(index);

    public void Nominate(TaskId task, Nomination nomination) => _nominations[task] = nomination;

    /// <summary>Requests another cycle no later than this time.</summary>
    public void RequeueAt(DateTimeOffset time) => _requeueAt = _requeueAt < time ? _requeueAt : time;

    /// <summary>Whether the time has passed. If not, requests another cycle at that time.</summary>
    public bool IsDueElseRequeue(DateTimeOffset time)
    {
        if (time > now)
            RequeueAt(time);
        return time <= now;
    }

    public SchedulingDecision ToDecision()
    {
        var placed = ImmutableArray.CreateBuilder<Placed>(tasks.Length);
        var unschedulable = ImmutableArray.CreateBuilder<Unschedulable>(_pendingReasons.Count);
        for (var index = 0; index < tasks.Length; index++)
            if (_placements[index] is { } placement)
                placed.Add(placement);
            else if (_pendingReasons.TryGetValue(index, out var reason))
                unschedulable.Add(new Unschedulable(tasks[index], reason)
                {
                    Nomination = _nominations.GetValueOrDefault(tasks[index].Id),
                });
        return new(placed.DrainToImmutable(), unschedulable.ToImmutable())
        {
            Preempted = [.. Preemptions.Planned], RequeueAt = _requeueAt,
        };
    }

    /// <summary>Frees the resources that were kept for the group's replacement tasks, except for those that wait for a
    /// volume. If any task remains, also frees the resources of other services' tasks that share this service's network
    /// or volumes, because they would block its placement.</summary>
    private void ReleaseRetainedFor(TaskGroup group)
    {
        var service = group.Request.Service;
        var replacements = tasks[group.From..group.To]
            .Where(task => task.Restart is not null && Volumes.Blockers.Of(task) is null)
            .Select(task => task.Id).ToHashSet();
        Retained.Release(
            service, task => task.ServiceId == service ? replacements.Contains(task.Id) : replacements.Count > 0);
    }
}
