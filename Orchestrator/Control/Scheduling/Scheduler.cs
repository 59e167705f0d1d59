using Orchestrator.Control.Networks;
using Orchestrator.Control.Queues;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Scheduling;

/// <summary>A task and the node it goes to.</summary>
/// <param name="Grant">what of the node is its own; null when nothing was to be chosen</param>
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

/// <summary>Tasks of a service are next to each other; those that were not tried again are left out.</summary>
public sealed record SchedulingDecision(ImmutableArray<Placed> Placed, ImmutableArray<Refused> Refused)
{
    /// <summary>Each for one of the refused.</summary>
    public ImmutableArray<Preempted> Preempted { get; init; } = [];

    /// <summary>When to decide again for tasks that wait for a delay to pass.</summary>
    public DateTimeOffset? WakeAt { get; init; }
}

/// <summary>
/// Where each waiting task goes. Pure: the same state, moment and seed give the same decision. What it keeps between
/// two decisions only saves work; but of equally good addresses it gives one that others did not just have. For one
/// thread.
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

    /// <summary>What could let something fit that fitted nowhere in the last decision.</summary>
    public WakeEvents Awaited { get; private set; } = WakeEvents.All;

    /// <param name="now">failures of tasks are counted back from here</param>
    /// <param name="seed">what the strategy random draws from</param>
    /// <param name="happened">since the last decision: what waits for other events is not tried again</param>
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

        bool Waits(Range range, WakeEvents events) => GoesOnWaiting(tasks.AsSpan(range), state, former, events);
    }

    /// <summary>Tries the service again at the next decision whatever happens: it is not what it was.</summary>
    /// <returns>whether anything of it waited</returns>
    public bool Forget(ServiceId service)
    {
        var revisions = _waiting.Keys.Where(key => key.Service == service).ToArray();
        foreach (var key in revisions)
            _waiting.Remove(key);
        return revisions.Length > 0;
    }

    /// <summary>
    /// Nothing that refused it changed, and all its tasks say why they wait. One that pushes others out is always
    /// tried: its claim on the room that they leave is made anew in each decision.
    /// </summary>
    private bool GoesOnWaiting(ReadOnlySpan<ServiceTask> group, StateSnapshot state,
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

    /// <summary>Equal tasks together; who matters most comes first, then who waits longest.</summary>
    /// <param name="tasks">those of a service together; brought into the order of revisions and slots</param>
    private static List<TaskGroup> GroupsOf(ServiceTask[] tasks, StateSnapshot state, Func<Range, bool> skip)
    {
        // A growing list would leave large arrays behind, which only a full collection frees.
        var services = 0;
        for (var at = 0; at < tasks.Length; at = EndOf(tasks, at, AreOfOneService))
            services++;
        var groups = new List<TaskGroup>(services);
        for (int start = 0, end; start < tasks.Length; start = end)
        {
            end = EndOf(tasks, start, AreOfOneService);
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
    /// Those that are to be packed change places with each other: of those that matter as much what is larger comes
    /// first, and the small fill its gaps.
    /// </summary>
    private static void PackLargestFirst(List<TaskGroup> groups, CandidateTable table)
    {
        int[] places = [.. Enumerable.Range(0, groups.Count)
            .Where(at => groups[at].Request.Strategy == SchedulingStrategy.Binpack)];
        if (places.Length < 2)
            return;
        var (cpus, memory) = (0.0, 0.0);
        foreach (var candidate in table.All)
        {
            cpus += candidate.Node.Description.Resources.NanoCpus;
            memory += candidate.Node.Description.Resources.MemoryBytes;
        }
        double SizeOf(SchedulingRequest request) =>
            (request.NanoCpus / (cpus + 1)) + (request.MemoryBytes / (memory + 1));
        TaskGroup[] sorted = [.. places.Select(at => groups[at]).OrderByDescending(group => group.Priority.Level)
            .ThenByDescending(group => SizeOf(group.Request))];
        for (var at = 0; at < places.Length; at++)
            groups[places[at]] = sorted[at];
    }

    private static bool AreOfOneService(ServiceTask a, ServiceTask b) => a.ServiceId == b.ServiceId;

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

/// <summary>Equal tasks of one decision: those from <paramref name="From"/> to before <paramref name="To"/>.</summary>
/// <param name="Since">when the first was made, in ticks</param>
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
