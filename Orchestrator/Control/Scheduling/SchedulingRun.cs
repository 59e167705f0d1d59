using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling;

/// <summary>
/// One scheduler pass over the pending tasks, in batches of identical tasks. Each placement is visible to later ones.
/// A task is identified by its index in <c>tasks</c>. A refused task stays pending, with a reason for the user.
/// </summary>
internal sealed class SchedulingRun(
    StateSnapshot state, RunNetworks networks, NodePools pools, DateTimeOffset now, ulong seed)
{
    private readonly CandidateTable _table = pools.Table;
    private readonly Colocation _colocation = new(state, pools.Table);
    private readonly Preemptions _preemptions = new(state, pools.Table, now);
    private readonly Dictionary<TaskId, Nomination> _nominations = [];
    private readonly Dictionary<int, string> _refused = [];
    private readonly Dictionary<int, TaskGrant> _grants = [];
    private readonly Dictionary<int, ImmutableArray<NetworkAddress>> _addresses = [];
    private readonly Dictionary<int, ImmutableArray<Volume>> _volumes = [];
    private Candidate?[] _assigned = [];
    private DateTimeOffset? _wakeAt;

    /// <inheritdoc cref="Scheduler.StackDelay"/>
    public TimeSpan StackDelay { get; init; }

    public VolumeLocator Volumes => field ??= new(state, now);

    /// <summary>The reservations and host ports of stopped tasks, kept for their replacements.</summary>
    public RetainedResources Retained { get; } = RetainedResources.AddTo(pools.Table, state);

    public DateTimeOffset Now => now;

    public CandidateTable Table => _table;

    public Preemptions Preemptions => _preemptions;

    /// <summary>If set, collects the tasks that fit nowhere, and the caller decides about preemption.</summary>
    public List<BlockedTasks>? Blocked { get; set; }

    public bool IsPlaced(int at) => _assigned[at] is not null;

    public string? ReasonOf(int at) => _refused.GetValueOrDefault(at);

    public void Refuse(int at, string reason) => _refused[at] = reason;

    public void Nominate(TaskId task, Nomination nomination) => _nominations[task] = nomination;

    public void WakeAt(DateTimeOffset time) => _wakeAt = _wakeAt < time ? _wakeAt : time;

    /// <summary>Whether the time has passed. If not, schedules another decision for it.</summary>
    public bool IsDue(DateTimeOffset time)
    {
        if (time > now)
            WakeAt(time);
        return time <= now;
    }

    /// <summary>Places tasks of one service revision. If one does not fit, the remaining ones do not either.</summary>
    /// <param name="tasks">all pending tasks; the same array in every call</param>
    /// <returns>the events that could unblock the unplaced tasks; none if all are placed</returns>
    public WakeEvents Place(ServiceTask[] tasks, TaskGroup batch)
    {
        if (Retained.IsEmpty)
            return PlaceGroup(tasks, batch);
        var service = batch.Request.Service;
        // Free the retained resources only for replacements that do not wait for a volume.
        var ready = tasks[batch.From..batch.To].Where(task => task.Restart is not null && Volumes.BlockerOf(task) is null)
            .Select(task => task.Id).ToHashSet();
        Retained.ReleaseFor(service, task => task.ServiceId == service ? ready.Contains(task.Id) : ready.Count > 0);
        var wakes = PlaceGroup(tasks, batch);
        // Retained resources become free without the end of a task.
        return wakes.HasFlag(WakeEvents.TaskEnds) ? wakes | WakeEvents.TaskPlaced | WakeEvents.Volumes : wakes;
    }

    private WakeEvents PlaceGroup(ServiceTask[] tasks, TaskGroup batch)
    {
        Array.Resize(ref _assigned, tasks.Length);
        var needed = batch.Request.Dependencies.IsEmpty ? null : _colocation.NeededBy(batch.Request);
        var group = batch.IsWholeService
            ? new GroupNodes(batch.Request, _table, _colocation, networks)
            : GroupFor(batch.Request);
        if (tasks[batch.From].PinnedNode is not null)
            return PlaceEachOnItsNode(tasks, batch, group, needed);
        for (var at = batch.From - batch.SliceOffset; at < batch.To; at++)
            if (NodeOfReplaced(tasks[at]) is { } node)
                group.AddLeaving(node.Value);
        if (Volumes.AppliesTo(batch.Request.Service, batch.Request.Spec))
            return PlaceWithVolumes(tasks, batch, group, needed);
        var placeNext = PlacementOf(group, batch);
        for (var next = batch.From; next < batch.To; next++)
        {
            if (PassesClusterFilters(group) && placeNext() is { } node)
            {
                Assign(tasks, next, node, group, needed);
                continue;
            }
            var reason = RefusalReason.Of(group, _table);
            RefuseOrPreempt(tasks, [.. Enumerable.Range(next, batch.To - next)], batch.Priority, group, reason.Text);
            return reason.Wakes;
        }
        return WakeEvents.None;
    }

    /// <summary>Tasks whose volumes tie them to a node go first, so that the others spread around them.</summary>
    private WakeEvents PlaceWithVolumes(
        ServiceTask[] tasks, TaskGroup batch, GroupNodes group, IReadOnlySet<ServiceId>? needed)
    {
        if (Volumes.HasNewVolume(tasks[batch.From]) && WaitsForStack(batch.Request.Spec))
            return WakeEvents.None;
        var wakes = WakeEvents.None;
        var unplaced = new List<int>();
        for (var at = batch.From; at < batch.To; at++)
            if (!DecideByVolumes(tasks, at, batch.Priority, group, needed, ref wakes))
                unplaced.Add(at);
        if (unplaced.Count == 0)
            return wakes;
        var placeNext = PlacementOf(group, batch);
        var (bound, refused) = (new List<int>(), new List<int>());
        foreach (var at in unplaced)
            if (!Volumes.Locate(tasks[at]).Required.IsEmpty)
                bound.Add(at); // a task placed in this loop has tied their shared volume to its node
            else if (refused.Count == 0 && PassesClusterFilters(group) && placeNext() is { } node)
                Assign(tasks, at, node, group, needed);
            else
                refused.Add(at);
        if (refused.Count > 0)
        {
            var reason = RefusalReason.Of(group, _table);
            wakes |= reason.Wakes | WakeEvents.Volumes;
            RefuseOrPreempt(tasks, [.. refused], batch.Priority, group, reason.Text);
        }
        foreach (var at in bound)
            DecideByVolumes(tasks, at, batch.Priority, group, needed, ref wakes);
        return wakes;
    }

    /// <summary>Places the task on a node that has its volumes. If none accepts it, the task waits for a required node,
    /// but for a merely preferred node only if that will be free soon.</summary>
    /// <returns>false if the task may go to any node</returns>
    private bool DecideByVolumes(
        ServiceTask[] tasks, int at, Priority priority, GroupNodes group, IReadOnlySet<ServiceId>? needed,
        ref WakeEvents wakes)
    {
        var data = group.Data = Volumes.Locate(tasks[at]);
        var nodes = data.Nodes.Select(id => _table.Find(id.Value)).OfType<Candidate>().ToArray();
        if (nodes.Where(node => Accepts(node, tasks[at], group)).MinBy(group.RankOf) is { } best)
        {
            _table.Journal.Add(best.Index);
            group.Place(best);
            Assign(tasks, at, best, group, needed);
        }
        else if (!data.Required.IsEmpty)
        {
            var reason = data.Refusal(group, _table);
            wakes |= reason.Wakes;
            if (nodes.FirstOrDefault(node => data.MissingOn(node.Node.Id) is null) is { } only)
                RefuseOrPreempt(tasks, [at], priority, group, reason.Text, only);
            else
                _refused.Add(at, reason.Text);
        }
        else if (nodes.FirstOrDefault(node => IsFreeSoon(node, tasks[at], group)) is { } last)
        {
            wakes = WakeEvents.All;
            _refused.Add(at, RefusalReason.ForPinnedTask(group, last).Text);
        }
        group.Data = DataLocation.Anywhere;
        return _assigned[at] is not null || _refused.ContainsKey(at);
    }

    /// <summary>The node passes all filters, except those waived so that a task can restart next to its data.</summary>
    private bool Accepts(Candidate node, ServiceTask task, GroupNodes group) =>
        NodeFilters.All.FirstFailing(group, node) is not { } refusal
        || (IsWaivable(refusal) && VolumeDrains.MayPlaceOn(state, node.Node, task)
            && NodeFilters.All.RemoveAll(IsWaivable).PassAll(group, node));

    private static bool IsWaivable(NodeFilter filter) => filter.Name is "ready" or "disk";

    /// <summary>The slot's last node has only missed a heartbeat, or is blocked only by the slot's old task.</summary>
    private bool IsFreeSoon(Candidate node, ServiceTask task, GroupNodes group)
    {
        if (Volumes.LastTaskOf(task)?.Eviction is not null || Volumes.LastNodeOf(task) != node.Node.Id)
            return false;
        if (node.Node.Status.State == NodeState.Unknown)
            return true;
        return Volumes.HasPredecessorOn(node.Node.Id, task) && NodeFilters.Fixed.PassAll(group, node)
            && state.Service(task.ServiceId)?.Spec.Update?.Order != UpdateOrder.StartFirst;
    }

    /// <summary>The stack gained a service within <see cref="StackDelay"/>, so more may follow.</summary>
    private bool WaitsForStack(ServiceSpec spec)
    {
        // The creation time comes from another manager's clock, which may be far ahead.
        if (VolumeSharing.LastAdditionToStack(state, spec) is not { } added || (now - added).Duration() >= StackDelay)
            return false;
        WakeAt(added + StackDelay);
        return true;
    }

    /// <summary>Places tasks that are each pinned to one node, and so are rejected independently.</summary>
    private WakeEvents PlaceEachOnItsNode(
        ServiceTask[] tasks, TaskGroup batch, GroupNodes group, IReadOnlySet<ServiceId>? needed)
    {
        var wakes = WakeEvents.None;
        for (var next = batch.From; next < batch.To; next++)
        {
            if (Volumes.BlockerOf(tasks[next]) is { } held) // waits for a backup, restore, move or node report
            {
                wakes |= WakeEvents.Volumes;
                _refused.Add(next, held.Refusal(group, _table).Text);
                continue;
            }
            var node = _table.Find(tasks[next].PinnedNode!.Value.Value);
            if (node is not null && NodeFilters.All.FirstFailing(group, node) is null)
            {
                _table.Journal.Add(node.Index);
                group.Place(node);
                Assign(tasks, next, node, group, needed);
                continue;
            }
            var reason = RefusalReason.ForPinnedTask(group, node);
            wakes |= reason.Wakes | WakeEvents.Volumes; // the end of a restore makes its task preemptible
            // A task whose node was removed preempts nothing.
            if (node is null)
                _refused.Add(next, reason.Text);
            else
                RefuseOrPreempt(tasks, [next], batch.Priority, group, reason.Text, node);
        }
        return wakes;
    }

    /// <param name="needed">the services that the group depends on; null if none</param>
    private void Assign(
        ServiceTask[] tasks, int at, Candidate node, GroupNodes group, IReadOnlySet<ServiceId>? needed)
    {
        _assigned[at] = node;
        Retained.MarkPlaced(tasks[at]);
        if (group.LastGrant is { } grant)
            _grants.Add(at, grant);
        if (!group.Request.Networks.IsEmpty)
            _addresses.Add(at, networks.AllocateAddresses(group.Request.Networks));
        if (group.Request.Spec.Template.HasMounts())
            _volumes.Add(at, Volumes.Bind(tasks[at], node.Node));
        if (needed is not null)
            _preemptions.Protect(node, needed);
        _colocation.Placed.Add(tasks[at], node.Index);
    }

    private bool PassesClusterFilters(GroupNodes group) =>
        _table.Count > 0 && NodeFilters.Cluster.PassAll(group, _table[0]);

    /// <summary>Refuses tasks that fit nowhere, and preempts others for them if they may.</summary>
    /// <param name="only">the node that they must go to; null for any</param>
    private void RefuseOrPreempt(
        ServiceTask[] tasks, int[] indexes, Priority priority, GroupNodes group, string reason,
        Candidate? only = null)
    {
        foreach (var at in indexes)
            _refused.Add(at, reason);
        if ((Blocked is null && !priority.MayEvict) || !PassesClusterFilters(group))
            return;
        var preemptor = new Preemptor(group, priority, _colocation.NeededBy(group.Request))
        {
            OnlyNode = only, AreQueuesEnabled = Blocked is not null,
        };
        var blocked = Array.ConvertAll(indexes, at => tasks[at]);
        if (Blocked is not null)
            Blocked.Add(new BlockedTasks(preemptor, blocked, indexes, reason));
        else
            foreach (var (at, text) in indexes.Zip(_preemptions.Preempt(preemptor, blocked, reason)))
                _refused[at] = text;
    }

    public SchedulingDecision ToDecision(ServiceTask[] tasks)
    {
        Array.Resize(ref _assigned, tasks.Length); // when nothing was tried it is still empty
        var placed = ImmutableArray.CreateBuilder<Placed>(tasks.Length);
        var refused = ImmutableArray.CreateBuilder<Refused>(_refused.Count);
        for (var at = 0; at < tasks.Length; at++)
            if (_assigned[at] is { } node)
                placed.Add(new Placed(tasks[at], node.Node, _grants.GetValueOrDefault(at))
                {
                    Addresses = _addresses.GetValueOrDefault(at, []),
                    Volumes = _volumes.GetValueOrDefault(at, []),
                });
            else if (_refused.TryGetValue(at, out var reason))
                refused.Add(new Refused(tasks[at], reason)
                {
                    Nomination = _nominations.GetValueOrDefault(tasks[at].Id),
                });
        return new(placed.DrainToImmutable(), refused.ToImmutable())
        {
            Preempted = [.. _preemptions.Planned], WakeAt = _wakeAt,
        };
    }

    /// <summary>The group's per-node state, including this run's placements and the capacity kept for it.</summary>
    public GroupNodes GroupFor(SchedulingRequest request)
    {
        var group = new GroupNodes(request, _table, _colocation, networks).LoadFromState(state, now);
        foreach (var (_, node) in _colocation.Placed.Of(request.Service))
            group.AddTasks(_table[node].Node.Key, 1);
        _preemptions.AddClaimsTo(group);
        Retained.CountTasksIn(group);
        return group;
    }

    /// <summary>The node of the task that this one replaces in a move or an update. Spreading ignores that task, or an
    /// update could leave all replicas on one node.</summary>
    private NodeId? NodeOfReplaced(ServiceTask task)
    {
        var old = task.Restart is { } restart ? state.Task(restart.Replaces) : null;
        if (old is null || !old.Status.State.HoldsResources())
            return null;
        return old.Eviction is { IsGraceful: true } || old.Revision != task.Revision ? old.NodeId : null;
    }

    private Func<Candidate?> PlacementOf(GroupNodes group, TaskGroup batch)
    {
        if (group.Request.Strategy == SchedulingStrategy.Random)
            return new RandomPlacement(group, _table, seed + ((ulong)batch.SliceOffset << 32)).PlaceNext;
        return new RankedPlacement(group, pools.For(group), _table).PlaceNext;
    }
}

/// <summary>Identical tasks that fit nowhere now.</summary>
/// <param name="Indexes">their positions among all waiting tasks</param>
internal sealed record BlockedTasks(Preemptor Who, ServiceTask[] Tasks, int[] Indexes, string Reason);
