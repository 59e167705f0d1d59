using Orchestrator.Control.Networks;
using Orchestrator.Control.Queues;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Scheduling;

/// <summary>The assignment of a task to a node.</summary>
/// <param name="Grant">the node's units, ports and shared tasks granted to it; null if it needs none</param>
public sealed record Placed(ServiceTask Task, Node Node, TaskGrant? Grant = null)
{
    /// <summary>An address on each of its networks.</summary>
    public ImmutableArray<NetworkAddress> Addresses { get; init; } = [];

    /// <summary>The task's local volumes, as they are to be stored with the placement.</summary>
    public ImmutableArray<Volume> Volumes { get; init; } = [];
}

/// <summary>A task that fits nowhere, and why.</summary>
public sealed record Refused(ServiceTask Task, string Reason)
{
    /// <summary>To be stored on the task, replacing any that it has.</summary>
    public Nomination? Nomination { get; init; }
}

/// <summary>A service's tasks are adjacent. Pending tasks that were not retried are omitted.</summary>
public sealed record SchedulingDecision(ImmutableArray<Placed> Placed, ImmutableArray<Refused> Refused)
{
    /// <summary>Each preemption is for one of the refused tasks.</summary>
    public ImmutableArray<Preempted> Preempted { get; init; } = [];

    /// <summary>When to decide again for tasks that wait for a delay to pass.</summary>
    public DateTimeOffset? WakeAt { get; init; }
}

/// <summary>
/// Assigns pending tasks to nodes. The same state, time and seed give the same decision. The data kept between
/// decisions is only a cache, except that it avoids recently used addresses. Not thread-safe.
/// </summary>
public sealed class Scheduler
{
    private readonly TaskAddresses _addresses = new();
    private CandidateTable? _table;
    private NodePools? _pools;
    private Dictionary<(ServiceId Service, ulong Revision), WakeEvents> _waiting = [];

    /// <summary>
    /// Clients create the services of a stack one by one. A new volume is bound this long after the last one, so that
    /// the constraints of all its users are known.
    /// </summary>
    public TimeSpan StackDelay { get; init; }

    /// <summary>The events that could unblock a task that the last decision could not place.</summary>
    public WakeEvents Awaited { get; private set; } = WakeEvents.All;

    /// <param name="now">the end of the window for recent task failures</param>
    /// <param name="seed">for the random strategy</param>
    /// <param name="happened">the events since the last decision; tasks that await others are not retried</param>
    public SchedulingDecision Decide(
        StateSnapshot state, DateTimeOffset now, ulong seed, WakeEvents happened = WakeEvents.All,
        UsageSnapshot? usage = null)
    {
        if (_table is null || _pools is null || !_table.TryFollow(state, usage))
            _pools = new NodePools(_table = new CandidateTable(state, usage));
        _pools.Trim();
        var tasks = state.UnplacedTasks.ToArray();
        _addresses.Begin(state);
        var run = new SchedulingRun(state, new RunNetworks(state, _addresses), _pools, now, seed)
        {
            StackDelay = StackDelay,
        };
        var former = _waiting;
        _waiting = [];
        // Forming a group is expensive, and only the queues need those that keep waiting.
        var hasQueues = QueueShares.AreEnabled(state);
        var groups = GroupsOf(tasks, state, skip: range => !hasQueues && Waits(range, happened));
        var queues = hasQueues ? new QueueRun(state, run, tasks, groups, _waiting) : null;
        if (hasQueues) // each decision repeats the claims
            groups.RemoveAll(group => Waits(group.From..group.To, happened | WakeEvents.Queues));
        PackLargestFirst(groups, _table);
        if (queues is not null)
            queues.Place(groups);
        else
            foreach (var group in groups)
                if (run.Place(tasks, group) is var wakes and not WakeEvents.None)
                    _waiting[group.Key] = wakes;
        Awaited = _waiting.Values.Aggregate(WakeEvents.None, (all, wakes) => all | wakes);
        return run.ToDecision(tasks);

        bool Waits(Range range, WakeEvents events) => StaysPending(tasks.AsSpan(range), state, former, events);
    }

    /// <summary>Forces a retry of a changed service at the next decision.</summary>
    /// <returns>whether it had pending tasks</returns>
    public bool Forget(ServiceId service)
    {
        var revisions = _waiting.Keys.Where(key => key.Service == service).ToArray();
        foreach (var key in revisions)
            _waiting.Remove(key);
        return revisions.Length > 0;
    }

    /// <summary>
    /// True if no awaited event occurred and all the group's tasks have a stored reason. A group that may preempt is
    /// always retried, because each decision must renew its claim on the freed capacity.
    /// </summary>
    private bool StaysPending(ReadOnlySpan<ServiceTask> group, StateSnapshot state,
        Dictionary<(ServiceId Service, ulong Revision), WakeEvents> former, WakeEvents happened)
    {
        var key = (group[0].ServiceId, group[0].Revision);
        if (!former.TryGetValue(key, out var wakes) || (wakes & happened) != 0 || Priority.Of(state, group[0]).MayEvict)
            return false;
        foreach (var task in group)
            if (task.Status.Error.Length == 0)
                return false;
        _waiting.Add(key, wakes);
        return true;
    }

    /// <summary>Groups identical tasks. Highest priority first, then longest pending.</summary>
    /// <param name="tasks">with each service's tasks adjacent; sorted in place by revision and slot</param>
    private static List<TaskGroup> GroupsOf(ServiceTask[] tasks, StateSnapshot state, Func<Range, bool> skip)
    {
        // A growing list would leave large arrays behind, which only a full collection frees.
        var services = 0;
        for (var at = 0; at < tasks.Length; at = EndOf(tasks, at, HaveSameService))
            services++;
        var groups = new List<TaskGroup>(services);
        for (int start = 0, end; start < tasks.Length; start = end)
        {
            end = EndOf(tasks, start, HaveSameService);
            if (end - start > 1)
                Array.Sort(tasks, start, end - start, BySlot);
            for (int from = start, to; from < end; from = to)
            {
                to = EndOf(tasks, from, static (a, b) => a.ServiceId == b.ServiceId && a.Revision == b.Revision);
                if (skip(from..to))
                    continue;
                var first = tasks[from];
                var request = new SchedulingRequest(first.ServiceId, first.Revision, state.SpecOf(first), state);
                // An update's new task gets what its old task frees, before others of the same priority.
                var isUpdate = first.Restart is { } restart && state.Task(restart.Replaces) is { NodeId: not null } old
                    && old.Revision != first.Revision;
                groups.Add(new TaskGroup(request, isUpdate ? 0 : first.Meta.CreatedAt.UtcTicks, from, to)
                {
                    Priority = Priority.Of(state, first),
                    IsWholeService = state.TasksOf(first.ServiceId).Count == to - from,
                });
            }
        }
        groups.Sort();
        return groups;
    }

    /// <summary>
    /// Reorders the binpack groups among themselves: largest first within a priority, so that small ones fill the gaps.
    /// </summary>
    private static void PackLargestFirst(List<TaskGroup> groups, CandidateTable table)
    {
        int[] positions = [.. Enumerable.Range(0, groups.Count)
            .Where(at => groups[at].Request.Strategy == SchedulingStrategy.Binpack)];
        if (positions.Length < 2)
            return;
        var (cpus, memory) = (0.0, 0.0);
        foreach (var candidate in table.All)
        {
            cpus += candidate.Node.Description.Resources.NanoCpus;
            memory += candidate.Node.Description.Resources.MemoryBytes;
        }
        double SizeOf(SchedulingRequest request) =>
            (request.NanoCpus / (cpus + 1)) + (request.MemoryBytes / (memory + 1));
        TaskGroup[] sorted = [.. positions.Select(at => groups[at]).OrderByDescending(group => group.Priority.Level)
            .ThenByDescending(group => SizeOf(group.Request))];
        for (var at = 0; at < positions.Length; at++)
            groups[positions[at]] = sorted[at];
    }

    private static bool HaveSameService(ServiceTask a, ServiceTask b) => a.ServiceId == b.ServiceId;

    private static int EndOf(ServiceTask[] tasks, int start, Func<ServiceTask, ServiceTask, bool> areAlike)
    {
        var end = start + 1;
        while (end < tasks.Length && areAlike(tasks[start], tasks[end]))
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

/// <summary>The identical tasks at indexes [<paramref name="From"/>, <paramref name="To"/>).</summary>
/// <param name="Since">the first task's creation time, in ticks</param>
internal readonly record struct TaskGroup(SchedulingRequest Request, long Since, int From, int To)
    : IComparable<TaskGroup>
{
    public Priority Priority { get; init; }

    /// <summary>The service has no other tasks, so there are no placements or failures to look up.</summary>
    public bool IsWholeService { get; init; }

    /// <summary>In a slice: how many tasks of the same group come before <see cref="From"/>.</summary>
    public int Earlier { get; init; }

    public (ServiceId Service, ulong Revision) Key => (Request.Service, Request.Revision);

    public TaskGroup Slice(int from, int to) => this with
    {
        From = from, To = to, Earlier = Earlier + from - From, IsWholeService = IsWholeService && from == From,
    };

    public int CompareTo(TaskGroup other)
    {
        if (Priority.Level != other.Priority.Level)
            return other.Priority.Level.CompareTo(Priority.Level);
        return Since != other.Since ? Since.CompareTo(other.Since) : From.CompareTo(other.From);
    }
}
