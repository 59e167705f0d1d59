using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling;

/// <summary>
/// One scheduler pass over the pending tasks, in batches of identical tasks. Each placement is visible to later ones. A
/// refused (unschedulable) task stays pending, with a reason for the user, until one of the returned
/// <see cref="WakeEvents"/> occurs, as with kube-scheduler's queueing hints.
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

    /// <summary>If set, collects the unschedulable tasks, and leaves preemption to the caller (the queues).</summary>
    public List<BlockedTasks>? Blocked { get; set; }

    public bool IsPlaced(int index) => _assigned[index] is not null;

    public string? ReasonOf(int index) => _refused.GetValueOrDefault(index);

    public void Refuse(int index, string reason) => _refused[index] = reason;

    public void Nominate(TaskId task, Nomination nomination) => _nominations[task] = nomination;

    public void WakeAt(DateTimeOffset time) => _wakeAt = _wakeAt < time ? _wakeAt : time;

    /// <summary>Whether the time has passed. If not, requests another scheduler pass at that time.</summary>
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
        // Tasks of other services that share this one's network or volumes release theirs too, or they would block it.
        Retained.ReleaseFor(service, task => task.ServiceId == service ? ready.Contains(task.Id) : ready.Count > 0);
        var events = PlaceGroup(tasks, batch);
        // Retained resources become free without a task ending, so a task that lacks resources needs these events too.
        return events.HasFlag(WakeEvents.TaskEnds) ? events | WakeEvents.TaskPlaced | WakeEvents.Volumes : events;
    }

    private WakeEvents PlaceGroup(ServiceTask[] tasks, TaskGroup batch)
    {
        Array.Resize(ref _assigned, tasks.Length);
        var dependencies = batch.Request.Dependencies.IsEmpty ? null : _colocation.NeededBy(batch.Request);
        var group = batch.IsWholeService
            ? new GroupNodes(batch.Request, _table, _colocation, networks)
            : GroupFor(batch.Request);
        var context = new BatchContext(tasks, batch, group, dependencies);
        if (tasks[batch.From].PinnedNode is not null)
            return PlaceEachOnItsNode(context);
        // The batch may be a slice of a larger group, so also count the tasks that earlier slices replace.
        for (var index = batch.From - batch.SliceOffset; index < batch.To; index++)
            if (NodeOfReplaced(tasks[index]) is { } node)
                group.AddLeaving(node.Value);
        return Volumes.AppliesTo(batch.Request.Service, batch.Request.Spec)
            ? PlaceWithVolumes(context)
            : PlaceWithoutVolumes(context);
    }

    private WakeEvents PlaceWithoutVolumes(BatchContext context)
    {
        var (batch, placeNext) = (context.Batch, NodePickerFor(context.Group, context.Batch));
        for (var index = batch.From; index < batch.To; index++)
            if (!TryPlaceAnywhere(context, index, placeNext))
                return RefuseAll(context, [.. Enumerable.Range(index, batch.To - index)]);
        return WakeEvents.None;
    }

    /// <summary>Tasks with a volume node affinity are placed first, so that the others spread around them.</summary>
    private WakeEvents PlaceWithVolumes(BatchContext context)
    {
        var batch = context.Batch;
        if (Volumes.HasNewVolume(context.Tasks[batch.From]) && WaitsForStack(batch.Request.Spec))
            return WakeEvents.None;
        var (events, withoutAffinity) = (WakeEvents.None, new List<int>());
        for (var index = batch.From; index < batch.To; index++)
        {
            events |= PlaceNextToData(context, index);
            if (!IsPlaced(index) && !_refused.ContainsKey(index))
                withoutAffinity.Add(index);
        }
        return withoutAffinity.Count == 0 ? events : events | PlaceWithoutAffinity(context, withoutAffinity);
    }

    private WakeEvents PlaceWithoutAffinity(BatchContext context, List<int> withoutAffinity)
    {
        var placeNext = NodePickerFor(context.Group, context.Batch);
        var (newlyBound, refused) = (new List<int>(), new List<int>());
        foreach (var index in withoutAffinity)
            if (!Volumes.Locate(context.Tasks[index]).Required.IsEmpty)
                newlyBound.Add(index); // placing an earlier task has bound their shared volume to a node
            else if (refused.Count > 0 || !TryPlaceAnywhere(context, index, placeNext))
                refused.Add(index);
        var events = refused.Count == 0 ? WakeEvents.None : RefuseAll(context, [.. refused]) | WakeEvents.Volumes;
        foreach (var index in newlyBound)
            events |= PlaceNextToData(context, index);
        return events;
    }

    /// <summary>Tries the nodes that have the task's volumes. If none accepts it, the task waits for a required node,
    /// or for a preferred node that will be free soon. Otherwise it is neither placed nor refused.</summary>
    private WakeEvents PlaceNextToData(BatchContext context, int index)
    {
        var (task, group, events) = (context.Tasks[index], context.Group, WakeEvents.None);
        var data = group.Data = Volumes.Locate(task); // the node filters read it
        var nodes = data.Nodes.Select(id => _table.Find(id.Value)).OfType<Candidate>().ToArray();
        if (nodes.Where(node => Accepts(node, task, group)).MinBy(group.RankOf) is { } best)
            PlaceOn(context, index, best);
        else if (!data.Required.IsEmpty)
        {
            var withAllVolumes = nodes.FirstOrDefault(node => data.MissingOn(node.Node.Id) is null);
            events = WaitForNode(context, index, withAllVolumes, data.ExplainRefusal(group, _table));
        }
        else if (nodes.FirstOrDefault(node => IsFreeSoon(node, task, group)) is { } preferred)
        {
            events = WakeEvents.All;
            _refused.Add(index, RefusalReason.ForPinnedTask(group, preferred).Text);
        }
        group.Data = DataLocation.Anywhere;
        return events;
    }

    /// <summary>A task may restart next to its data on a node that fails only the ready or disk filter.</summary>
    private bool Accepts(Candidate node, ServiceTask task, GroupNodes group) =>
        NodeFilters.All.FirstFailing(group, node) is not { } refusal
        || (IsWaivable(refusal) && VolumeDrains.MayPlaceOn(state, node.Node, task)
            && NodeFilters.All.RemoveAll(IsWaivable).PassAll(group, node));

    private static bool IsWaivable(NodeFilter filter) => filter.Name is "ready" or "disk";

    /// <summary>Whether this is the replica's previous node, and it is worth waiting for: the node has only missed a
    /// heartbeat, or only the old task blocks it.</summary>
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

    /// <summary>Delays placement if the stack has just gained a service, because more services may follow.</summary>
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
        var events = WakeEvents.None;
        for (var index = context.Batch.From; index < context.Batch.To; index++)
            events |= PlacePinned(context, index);
        return events;
    }

    private WakeEvents PlacePinned(BatchContext context, int index)
    {
        var (task, group) = (context.Tasks[index], context.Group);
        if (Volumes.BlockerOf(task) is { } blocker) // waits for a backup, restore, move or node report
        {
            _refused.Add(index, blocker.ExplainRefusal(group, _table).Text);
            return WakeEvents.Volumes;
        }
        var node = _table.Find(task.PinnedNode!.Value.Value);
        // Volumes is included because the end of a restore makes the restored task preemptible.
        if (node is null || NodeFilters.All.FirstFailing(group, node) is not null)
            return WaitForNode(context, index, node, RefusalReason.ForPinnedTask(group, node)) | WakeEvents.Volumes;
        PlaceOn(context, index, node);
        return WakeEvents.None;
    }

    private bool TryPlaceAnywhere(BatchContext context, int index, Func<Candidate?> placeNext)
    {
        if (!PassesClusterFilters(context.Group) || placeNext() is not { } node)
            return false;
        Assign(context, index, node);
        return true;
    }

    private void PlaceOn(BatchContext context, int index, Candidate node)
    {
        _table.Journal.Add(node.Index); // tells the cached node rankings that this node has changed
        context.Group.Place(node);
        Assign(context, index, node);
    }

    private void Assign(BatchContext context, int index, Candidate node)
    {
        var (task, group) = (context.Tasks[index], context.Group);
        _assigned[index] = node;
        Retained.MarkPlaced(task);
        if (group.LastGrant is { } grant) // the allocated node resources, such as host ports
            _grants.Add(index, grant);
        if (!group.Request.Networks.IsEmpty)
            _addresses.Add(index, networks.AllocateAddresses(group.Request.Networks));
        if (group.Request.Spec.Template.HasMounts())
            _volumes.Add(index, Volumes.Bind(task, node.Node));
        if (context.Dependencies is { } dependencies)
            _preemptions.Protect(node, dependencies);
        _colocation.Placed.Add(task, node.Index);
    }

    /// <summary>These filters reject all nodes or none, so one node is enough to test them.</summary>
    private bool PassesClusterFilters(GroupNodes group) =>
        _table.Count > 0 && NodeFilters.Cluster.PassAll(group, _table[0]);

    private WakeEvents RefuseAll(BatchContext context, int[] indexes) =>
        RefuseOrPreempt(context, indexes, RefusalReason.Of(context.Group, _table), requiredNode: null);

    /// <param name="node">the only node that the task can use; if there is none, the task preempts nothing</param>
    private WakeEvents WaitForNode(BatchContext context, int index, Candidate? node, RefusalReason reason)
    {
        if (node is not null)
            return RefuseOrPreempt(context, [index], reason, node);
        _refused.Add(index, reason.Text);
        return reason.Wakes;
    }

    /// <summary>Refuses the tasks, and preempts others for them if their priority allows it.</summary>
    /// <param name="requiredNode">null if the tasks may run on any node</param>
    private WakeEvents RefuseOrPreempt(
        BatchContext context, int[] indexes, RefusalReason reason, Candidate? requiredNode)
    {
        var (group, priority) = (context.Group, context.Batch.Priority);
        foreach (var index in indexes)
            _refused.Add(index, reason.Text);
        if ((Blocked is null && !priority.MayPreempt) || !PassesClusterFilters(group))
            return reason.Wakes;
        var preemptor = new Preemptor(group, priority, _colocation.NeededBy(group.Request))
        {
            OnlyNode = requiredNode, AreQueuesEnabled = Blocked is not null,
        };
        var blocked = Array.ConvertAll(indexes, index => context.Tasks[index]);
        if (Blocked is not null)
            Blocked.Add(new BlockedTasks(preemptor, blocked, indexes, reason.Text));
        else
            foreach (var (index, text) in indexes.Zip(_preemptions.Preempt(preemptor, blocked, reason.Text)))
                _refused[index] = text;
        return reason.Wakes;
    }

    public SchedulingDecision ToDecision(ServiceTask[] tasks)
    {
        Array.Resize(ref _assigned, tasks.Length); // when nothing was tried it is still empty
        var placed = ImmutableArray.CreateBuilder<Placed>(tasks.Length);
        var refused = ImmutableArray.CreateBuilder<Refused>(_refused.Count);
        for (var index = 0; index < tasks.Length; index++)
            if (_assigned[index] is { } node)
                placed.Add(new Placed(tasks[index], node.Node, _grants.GetValueOrDefault(index))
                {
                    Addresses = _addresses.GetValueOrDefault(index, []),
                    Volumes = _volumes.GetValueOrDefault(index, []),
                });
            else if (_refused.TryGetValue(index, out var reason))
                refused.Add(new Refused(tasks[index], reason)
                {
                    Nomination = _nominations.GetValueOrDefault(tasks[index].Id),
                });
        return new(placed.DrainToImmutable(), refused.ToImmutable())
        {
            Preempted = [.. _preemptions.Planned], WakeAt = _wakeAt,
        };
    }

    /// <summary>Builds the group's per-node state, including this pass's placements and reserved capacity.</summary>
    public GroupNodes GroupFor(SchedulingRequest request)
    {
        var group = new GroupNodes(request, _table, _colocation, networks).LoadFromState(state, now);
        foreach (var (_, node) in _colocation.Placed.Of(request.Service))
            group.AddTasks(_table[node].Node.Key, 1);
        _preemptions.AddReservationsTo(group);
        Retained.CountTasksIn(group);
        return group;
    }

    /// <summary>The node of the task that this one replaces in a move or an update. Spreading must ignore the old task,
    /// because otherwise an update could leave all replicas on one node.</summary>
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
