using Orchestrator.Control.Networks;
using Orchestrator.Control.Queues;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Usage;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling;

/// <param name="Allocation">generic resources, host ports, and tasks whose network or volumes it uses; or null</param>
public sealed record Placed(ServiceTask Task, Node Node, TaskAllocation? Allocation = null)
{
    public ImmutableArray<NetworkAddress> Addresses { get; init; } = [];

    /// <summary>The task's local volumes, as they are to be stored with the placement.</summary>
    public ImmutableArray<Volume> Volumes { get; init; } = [];
}

public sealed record Unschedulable(ServiceTask Task, string Reason)
{
    /// <summary>Like Kubernetes' nominated node: its capacity is kept for the task. Replaces the stored one.</summary>
    public Nomination? Nomination { get; init; }
}

/// <summary>Each list is grouped by service. Pending tasks that were not retried are omitted.</summary>
public sealed record SchedulingDecision(ImmutableArray<Placed> Placed, ImmutableArray<Unschedulable> Refused)
{
    /// <summary>Each preemption is for one of the unschedulable tasks.</summary>
    public ImmutableArray<Preempted> Preempted { get; init; } = [];

    /// <summary>When to decide again for tasks that wait for a delay to pass.</summary>
    public DateTimeOffset? RequeueAt { get; init; }
}

/// <summary>Assigns pending tasks to nodes. The same state, time and seed give the same decision. The data kept between
/// decisions is only a cache, except that it avoids recently used addresses. Not thread-safe.</summary>
/// <remarks>A decision groups the pending tasks by service revision, and places the groups in order of priority. For a
/// group that does not fit, it records the <see cref="RequeueEvents"/> that could help, like kube-scheduler's queueing
/// hints, and skips the group until one of them occurs.</remarks>
public sealed class Scheduler
{
    private readonly TaskAddresses _addresses = new(StateSnapshot.Empty);
    private RankingCache? _rankings;
    private Dictionary<GroupKey, RequeueEvents> _awaitedEvents = [];

    /// <summary>Clients create a stack's services one by one. A new volume gets a node only this long after the stack's
    /// last service was created, so that the constraints of all services that mount it are known.</summary>
    public TimeSpan StackDelay { get; init; }

    /// <summary>The events that could unblock a task that the last decision could not place.</summary>
    public RequeueEvents AwaitedEvents { get; private set; } = RequeueEvents.All;

    /// <param name="now">the end of the window for recent task failures</param>
    /// <param name="seed">for the random strategy</param>
    /// <param name="occurred">the events since the last decision; tasks that await other events are skipped</param>
    public SchedulingDecision Decide(
        StateSnapshot state, DateTimeOffset now, ulong seed, RequeueEvents occurred = RequeueEvents.All,
        UsageSnapshot? usage = null)
    {
        if (_rankings is null || !_rankings.Table.TryUpdate(state, usage))
            _rankings = new RankingCache(new CandidateTable(state, usage));
        _rankings.Trim();
        _addresses.Begin(state);
        var networks = new CycleNetworks(state, _addresses);
        var cycle = new SchedulingCycle(state, networks, _rankings, now, state.UnscheduledTasks.ToArray())
        {
            Seed = seed, StackDelay = StackDelay,
        };
        var previous = _awaitedEvents;
        _awaitedEvents = []; // each group that stays pending adds its entry again, whether it is skipped or retried
        if (QueueShares.AreEnabled(state))
            PlaceByQueues(cycle, previous, occurred);
        else
            PlaceInOrder(cycle, previous, occurred);
        AwaitedEvents = _awaitedEvents.Values.Aggregate(RequeueEvents.None, (all, awaited) => all | awaited);
        return cycle.ToDecision();
    }

    /// <summary>Forces a retry of a changed service at the next decision.</summary>
    /// <returns>whether it had pending tasks</returns>
    public bool ForceRetry(ServiceId service)
    {
        var revisions = _awaitedEvents.Keys.Where(key => key.Service == service).ToArray();
        foreach (var key in revisions)
            _awaitedEvents.Remove(key);
        return revisions.Length > 0;
    }

    private void PlaceInOrder(
        SchedulingCycle cycle, Dictionary<GroupKey, RequeueEvents> previous, RequeueEvents occurred)
    {
        // Forming a group is expensive, so the groups that keep waiting are skipped before that.
        var groups = GroupsOf(
            cycle.Tasks, cycle.State, skip: range => TryKeepWaiting(cycle, range, previous, occurred));
        PackLargestFirst(groups, cycle.Table);
        foreach (var group in groups)
        {
            var awaited = cycle.Place(group);
            if (awaited != RequeueEvents.None)
                _awaitedEvents[group.Key] = awaited;
        }
    }

    private void PlaceByQueues(
        SchedulingCycle cycle, Dictionary<GroupKey, RequeueEvents> previous, RequeueEvents occurred)
    {
        // The queues' shares depend on all pending groups, including those that keep waiting.
        var groups = GroupsOf(cycle.Tasks, cycle.State, skip: static _ => false);
        var queues = new QueueCycle(cycle, groups, _awaitedEvents);
        // A group that awaits queue events is never skipped, because each decision must reserve its capacity again.
        occurred |= RequeueEvents.Queues;
        groups.RemoveAll(group => TryKeepWaiting(cycle, group.From..group.To, previous, occurred));
        PackLargestFirst(groups, cycle.Table);
        queues.Place(groups);
    }

    /// <summary>Carries the group's awaited events over to the next decision, unless the group must be retried. It must
    /// be retried if one of the events occurred, if it may preempt, or if a task has no stored reason yet.</summary>
    private bool TryKeepWaiting(
        SchedulingCycle cycle, Range range, Dictionary<GroupKey, RequeueEvents> previous, RequeueEvents occurred)
    {
        var group = cycle.Tasks.AsSpan(range);
        var key = new GroupKey(group[0].ServiceId, group[0].Revision);
        if (!previous.TryGetValue(key, out var awaited) || (awaited & occurred) != 0
            || Priority.Of(cycle.State, group[0]).MayPreempt) // each decision must reserve the preempted capacity again
            return false;
        foreach (var task in group)
            if (task.Status.Error.Length == 0)
                return false;
        _awaitedEvents.Add(key, awaited);
        return true;
    }

    /// <summary>Groups identical tasks. Highest priority first, then longest pending.</summary>
    /// <param name="tasks">with each service's tasks adjacent; sorted in place by revision and slot</param>
    private static List<TaskGroup> GroupsOf(ServiceTask[] tasks, StateSnapshot state, Func<Range, bool> skip)
    {
        // A growing list would leave large arrays behind, which only a full collection frees.
        var groups = new List<TaskGroup>(Math.Min(tasks.Length, state.Services.Count));
        for (int start = 0, end; start < tasks.Length; start = end) // each service
        {
            end = EndOfRange(tasks, start, static (a, b) => a.ServiceId == b.ServiceId);
            if (end - start > 1)
                Array.Sort(tasks, start, end - start, BySlot);
            for (int from = start, to; from < end; from = to) // each revision
            {
                to = EndOfRange(tasks, from, static (a, b) => a.ServiceId == b.ServiceId && a.Revision == b.Revision);
                if (!skip(from..to))
                    groups.Add(CreateGroup(tasks[from], from, to, state));
            }
        }
        groups.Sort();
        return groups;
    }

    private static TaskGroup CreateGroup(ServiceTask first, int from, int to, StateSnapshot state)
    {
        var request = new SchedulingRequest(first.ServiceId, first.Revision, state.SpecOf(first), state);
        // An update's new task sorts first within its priority, so that it gets the capacity that the old task frees.
        var old = state.ReplacedTaskOf(first);
        var isUpdate = old is { NodeId: not null } && old.Revision != first.Revision;
        return new TaskGroup(request, isUpdate ? 0 : first.Meta.CreatedAt.UtcTicks, from, to)
        {
            Priority = Priority.Of(state, first),
            IsPinned = old is { NodeId: not null } && VolumeFailover.IsPinnedByData(state, old),
            IsWholeService = state.TasksOf(first.ServiceId).Count == to - from,
        };
    }

    /// <summary>Reorders binpack groups by priority and then largest first, so that small ones fill the gaps.</summary>
    private static void PackLargestFirst(List<TaskGroup> groups, CandidateTable table)
    {
        int[] positions = [.. Enumerable.Range(0, groups.Count)
            .Where(at => groups[at].Request.Strategy == SchedulingStrategy.Binpack)];
        if (positions.Length < 2)
            return;
        var cpus = table.All.Sum(candidate => (double)candidate.Node.Description.Resources.NanoCpus);
        var memory = table.All.Sum(candidate => (double)candidate.Node.Description.Resources.MemoryBytes);
        double SizeOf(SchedulingRequest request) =>
            (request.NanoCpus / (cpus + 1)) + (request.MemoryBytes / (memory + 1));
        TaskGroup[] sorted = [.. positions.Select(at => groups[at]).OrderByDescending(group => group.Priority.Level)
            .ThenByDescending(group => group.IsPinned).ThenByDescending(group => SizeOf(group.Request))];
        for (var at = 0; at < positions.Length; at++)
            groups[positions[at]] = sorted[at];
    }

    private static int EndOfRange(ServiceTask[] tasks, int start, Func<ServiceTask, ServiceTask, bool> matches)
    {
        var end = start + 1;
        while (end < tasks.Length && matches(tasks[start], tasks[end]))
            end++;
        return end;
    }

    private static Comparer<ServiceTask> BySlot { get; } = Comparer<ServiceTask>.Create((a, b) =>
    {
        if (a.Revision != b.Revision)
            return a.Revision.CompareTo(b.Revision);
        return a.Slot != b.Slot ? a.Slot.CompareTo(b.Slot) : string.CompareOrdinal(a.Id.Value, b.Id.Value);
    });
}

/// <summary>Identifies a group across decisions.</summary>
internal readonly record struct GroupKey(ServiceId Service, ulong Revision);

/// <summary>The identical tasks at indexes [<paramref name="From"/>, <paramref name="To"/>).</summary>
/// <param name="PendingSince">the first task's creation time, in ticks; 0 during an update, to sort first</param>
internal readonly record struct TaskGroup(SchedulingRequest Request, long PendingSince, int From, int To)
    : IComparable<TaskGroup>
{
    public Priority Priority { get; init; }

    /// <summary>The first task's data allows it only one node, so it precedes tasks that have a choice.</summary>
    public bool IsPinned { get; init; }

    /// <summary>The service has no other tasks, so there are no placements or failures to look up.</summary>
    public bool IsWholeService { get; init; }

    /// <summary>For a result of <see cref="Slice"/>: the number of the group's tasks that precede the slice.</summary>
    public int EarlierTasks { get; init; }

    public int Count => To - From;

    public GroupKey Key => new(Request.Service, Request.Revision);

    public TaskGroup Slice(int from, int to) => this with
    {
        From = from, To = to, EarlierTasks = EarlierTasks + from - From,
        IsWholeService = IsWholeService && from == From,
    };

    public int CompareTo(TaskGroup other)
    {
        if (Priority.Level != other.Priority.Level)
            return other.Priority.Level.CompareTo(Priority.Level);
        if (IsPinned != other.IsPinned)
            return IsPinned ? -1 : 1;
        return (PendingSince, From).CompareTo((other.PendingSince, other.From));
    }
}
