using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling;

/// <summary>
/// One scheduler pass over the pending tasks, in batches of identical tasks. Each placement is visible to later ones.
/// A task is identified by its index (<c>at</c>) in <c>tasks</c>. A refused task stays pending, with a reason for the
/// user, until one of the returned <see cref="WakeEvents"/> occurs, as with kube-scheduler's queueing hints.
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

    /// <summary>If set, collects the tasks that fit nowhere, and the caller (the queues) decides preemption.</summary>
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
        var ready = tasks[batch.From..batch.To]
            .Where(task => task.Restart is not null && Volumes.BlockerOf(task) is null)
            .Select(task => task.Id).ToHashSet();
        // Another service's task is listed here if it shares this service's network or volumes, and must not block it.
        Retained.ReleaseFor(service, task => task.ServiceId == service ? ready.Contains(task.Id) : ready.Count > 0);
        var wakes = PlaceGroup(tasks, batch);
        // A task that waits for resources must also be retried when retained ones become free, which ends no task.
        return wakes.HasFlag(WakeEvents.TaskEnds) ? wakes | WakeEvents.TaskPlaced | WakeEvents.Volumes : wakes;
    }

    private WakeEvents PlaceGroup(ServiceTask[] tasks, TaskGroup batch)
    {
        Array.Resize(ref _assigned, tasks.Length);
        var needed = batch.Request.Dependencies.IsEmpty ? null : _colocation.NeededBy(batch.Request);
        var group = batch.IsWholeService
            ? new GroupNodes(batch.Request, _table, _colocation, networks)
            : GroupFor(batch.Request);
        var context = new BatchContext(tasks, batch, group, needed);
        if (tasks[batch.From].PinnedNode is not null)
            return PlaceEachOnItsNode(context);
        // The batch may be a slice of a larger group, whose earlier tasks replace others too.
        for (var at = batch.From - batch.SliceOffset; at < batch.To; at++)
            if (NodeOfReplaced(tasks[at]) is { } node)
                group.AddLeaving(node.Value);
        return Volumes.AppliesTo(batch.Request.Service, batch.Request.Spec)
            ? PlaceWithVolumes(context)
            : PlaceWithoutVolumes(context);
    }

    private WakeEvents PlaceWithoutVolumes(BatchContext context)
    {
        var (batch, placeNext) = (context.Batch, NodePickerFor(context.Group, context.Batch));
        for (var at = batch.From; at < batch.To; at++)
            if (!TryPlaceAnywhere(context, at, placeNext))
                return RefuseAll(context, [.. Enumerable.Range(at, batch.To - at)]);
        return WakeEvents.None;
    }

    /// <summary>Tasks whose volumes tie them to a node go first, so that the others spread around them.</summary>
    private WakeEvents PlaceWithVolumes(BatchContext context)
    {
        var batch = context.Batch;
        if (Volumes.HasNewVolume(context.Tasks[batch.From]) && WaitsForStack(batch.Request.Spec))
            return WakeEvents.None;
        var (wakes, untied) = (WakeEvents.None, new List<int>());
        for (var at = batch.From; at < batch.To; at++)
        {
            wakes |= PlaceNextToData(context, at);
            if (!IsPlaced(at) && !_refused.ContainsKey(at))
                untied.Add(at);
        }
        return untied.Count == 0 ? wakes : wakes | PlaceUntied(context, untied);
    }

    private WakeEvents PlaceUntied(BatchContext context, List<int> untied)
    {
        var placeNext = NodePickerFor(context.Group, context.Batch);
        var (tied, refused) = (new List<int>(), new List<int>());
        foreach (var at in untied)
            if (!Volumes.Locate(context.Tasks[at]).Required.IsEmpty)
                tied.Add(at); // a task placed in this loop has tied their shared volume to its node
            else if (refused.Count > 0 || !TryPlaceAnywhere(context, at, placeNext))
                refused.Add(at);
        var wakes = refused.Count == 0 ? WakeEvents.None : RefuseAll(context, [.. refused]) | WakeEvents.Volumes;
        foreach (var at in tied)
            wakes |= PlaceNextToData(context, at);
        return wakes;
    }

    /// <summary>Tries the nodes that have the task's volumes. If none accepts it, the task waits for a required node,
    /// or for a preferred node that will be free soon. Otherwise it is neither placed nor refused.</summary>
    private WakeEvents PlaceNextToData(BatchContext context, int at)
    {
        var (task, group, wakes) = (context.Tasks[at], context.Group, WakeEvents.None);
        var data = group.Data = Volumes.Locate(task); // the node filters read it
        var nodes = data.Nodes.Select(id => _table.Find(id.Value)).OfType<Candidate>().ToArray();
        if (nodes.Where(node => Accepts(node, task, group)).MinBy(group.RankOf) is { } best)
            PlaceOn(context, at, best);
        else if (!data.Required.IsEmpty)
        {
            var complete = nodes.FirstOrDefault(node => data.MissingOn(node.Node.Id) is null);
            wakes = WaitForNode(context, at, complete, data.ExplainRefusal(group, _table));
        }
        else if (nodes.FirstOrDefault(node => IsFreeSoon(node, task, group)) is { } preferred)
        {
            wakes = WakeEvents.All;
            _refused.Add(at, RefusalReason.ForPinnedTask(group, preferred).Text);
        }
        group.Data = DataLocation.Anywhere;
        return wakes;
    }

    /// <summary>The node passes all filters, except those waived so that a task can restart next to its data.</summary>
    private bool Accepts(Candidate node, ServiceTask task, GroupNodes group) =>
        NodeFilters.All.FirstFailing(group, node) is not { } refusal
        || (IsWaivable(refusal) && VolumeDrains.MayPlaceOn(state, node.Node, task)
            && NodeFilters.All.RemoveAll(IsWaivable).PassAll(group, node));

    private static bool IsWaivable(NodeFilter filter) => filter.Name is "ready" or "disk";

    /// <summary>The replica's last node has only missed a heartbeat, or is blocked only by its old task.</summary>
    private bool IsFreeSoon(Candidate node, ServiceTask task, GroupNodes group)
    {
        if (Volumes.LastTaskOf(task)?.Eviction is not null || Volumes.LastNodeOf(task) != node.Node.Id)
            return false;
        if (node.Node.Status.State == NodeState.Unknown)
            return true;
        // In a start-first update, the old task stops only after this one runs, so waiting would never end.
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

    /// <summary>Each task is pinned to its own node, as in a global service, so each is refused separately.</summary>
    private WakeEvents PlaceEachOnItsNode(BatchContext context)
    {
        var wakes = WakeEvents.None;
        for (var at = context.Batch.From; at < context.Batch.To; at++)
            wakes |= PlacePinned(context, at);
        return wakes;
    }

    private WakeEvents PlacePinned(BatchContext context, int at)
    {
        var (task, group) = (context.Tasks[at], context.Group);
        if (Volumes.BlockerOf(task) is { } blocker) // waits for a backup, restore, move or node report
        {
            _refused.Add(at, blocker.ExplainRefusal(group, _table).Text);
            return WakeEvents.Volumes;
        }
        var node = _table.Find(task.PinnedNode!.Value.Value);
        // Volumes is included because the end of a restore makes the restored task preemptible.
        if (node is null || NodeFilters.All.FirstFailing(group, node) is not null)
            return WaitForNode(context, at, node, RefusalReason.ForPinnedTask(group, node)) | WakeEvents.Volumes;
        PlaceOn(context, at, node);
        return WakeEvents.None;
    }

    private bool TryPlaceAnywhere(BatchContext context, int at, Func<Candidate?> placeNext)
    {
        if (!PassesClusterFilters(context.Group) || placeNext() is not { } node)
            return false;
        Assign(context, at, node);
        return true;
    }

    private void PlaceOn(BatchContext context, int at, Candidate node)
    {
        _table.Journal.Add(node.Index); // tells the cached node rankings that this node has changed
        context.Group.Place(node);
        Assign(context, at, node);
    }

    private void Assign(BatchContext context, int at, Candidate node)
    {
        var (task, group) = (context.Tasks[at], context.Group);
        _assigned[at] = node;
        Retained.MarkPlaced(task);
        if (group.LastGrant is { } grant) // the allocated node resources, such as host ports
            _grants.Add(at, grant);
        if (!group.Request.Networks.IsEmpty)
            _addresses.Add(at, networks.AllocateAddresses(group.Request.Networks));
        if (group.Request.Spec.Template.HasMounts())
            _volumes.Add(at, Volumes.Bind(task, node.Node));
        if (context.Dependencies is { } dependencies)
            _preemptions.Protect(node, dependencies);
        _colocation.Placed.Add(task, node.Index);
    }

    /// <summary>These filters reject all nodes or none, so one node is enough to test them.</summary>
    private bool PassesClusterFilters(GroupNodes group) =>
        _table.Count > 0 && NodeFilters.Cluster.PassAll(group, _table[0]);

    private WakeEvents RefuseAll(BatchContext context, int[] indexes) =>
        RefuseOrPreempt(context, indexes, RefusalReason.Of(context.Group, _table), only: null);

    /// <param name="node">the only node that the task can use; if there is none, the task preempts nothing</param>
    private WakeEvents WaitForNode(BatchContext context, int at, Candidate? node, RefusalReason reason)
    {
        if (node is not null)
            return RefuseOrPreempt(context, [at], reason, node);
        _refused.Add(at, reason.Text);
        return reason.Wakes;
    }

    /// <summary>Refuses the tasks, and preempts others for them if their priority allows it.</summary>
    /// <param name="only">the node that they must go to; null for any</param>
    private WakeEvents RefuseOrPreempt(BatchContext context, int[] indexes, RefusalReason reason, Candidate? only)
    {
        var (group, priority) = (context.Group, context.Batch.Priority);
        foreach (var at in indexes)
            _refused.Add(at, reason.Text);
        if ((Blocked is null && !priority.MayPreempt) || !PassesClusterFilters(group))
            return reason.Wakes;
        var preemptor = new Preemptor(group, priority, _colocation.NeededBy(group.Request))
        {
            OnlyNode = only, AreQueuesEnabled = Blocked is not null,
        };
        var blocked = Array.ConvertAll(indexes, at => context.Tasks[at]);
        if (Blocked is not null)
            Blocked.Add(new BlockedTasks(preemptor, blocked, indexes, reason.Text));
        else
            foreach (var (at, text) in indexes.Zip(_preemptions.Preempt(preemptor, blocked, reason.Text)))
                _refused[at] = text;
        return reason.Wakes;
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

    private Func<Candidate?> NodePickerFor(GroupNodes group, TaskGroup batch)
    {
        if (group.Request.Strategy == SchedulingStrategy.Random)
            return new RandomPlacement(group, _table, seed + ((ulong)batch.SliceOffset << 32)).PlaceNext;
        return new RankedPlacement(group, pools.For(group), _table).PlaceNext;
    }

    /// <param name="Dependencies">the services that the batch needs on its nodes; null if none</param>
    private readonly record struct BatchContext(
        ServiceTask[] Tasks, TaskGroup Batch, GroupNodes Group, IReadOnlySet<ServiceId>? Dependencies);
}

/// <summary>Identical tasks that fit nowhere now.</summary>
/// <param name="Indexes">their positions among all waiting tasks</param>
internal sealed record BlockedTasks(Preemptor Preemptor, ServiceTask[] Tasks, int[] Indexes, string Reason);
