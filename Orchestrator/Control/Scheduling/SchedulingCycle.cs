using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling;

/// <summary>One scheduler pass over the pending tasks, in batches of identical tasks. Each placement is visible to
/// later ones. A pinned task goes to its own node, a task with local volumes to the node that has them, and any other
/// task to the node that the strategy picks. An unschedulable task stays pending, with a reason for the user, until one
/// of the returned <see cref="RequeueEvents"/> occurs, as with kube-scheduler's queueing hints.</summary>
internal sealed class SchedulingCycle(
    StateSnapshot state, CycleNetworks networks, RankingCache rankings, DateTimeOffset now, ulong seed)
{
    private readonly Colocation _colocation = new(state, rankings.Table);
    private readonly Dictionary<TaskId, Nomination> _nominations = [];
    private readonly Dictionary<int, string> _unschedulable = [];
    private readonly Dictionary<int, TaskAllocation> _allocations = [];
    private readonly Dictionary<int, ImmutableArray<NetworkAddress>> _addresses = [];
    private readonly Dictionary<int, ImmutableArray<Volume>> _volumes = [];
    private Candidate?[] _assigned = [];
    private DateTimeOffset? _requeueAt;

    /// <inheritdoc cref="Scheduler.StackDelay"/>
    public TimeSpan StackDelay { get; init; }

    public CandidateTable Table { get; } = rankings.Table;

    public Preemptions Preemptions { get; } = new(state, rankings.Table, now);

    public VolumeLocator Volumes => field ??= new(state, now);

    /// <summary>The reservations and host ports of stopped tasks, kept for their replacements.</summary>
    public RetainedResources Retained { get; } = RetainedResources.AddTo(rankings.Table, state);

    public DateTimeOffset Now => now;

    /// <summary>If set, collects the unschedulable tasks, and leaves preemption to the caller (the queues).</summary>
    public List<BlockedTasks>? Blocked { get; set; }

    public bool IsPlaced(int index) => _assigned[index] is not null;

    public string? ReasonOf(int index) => _unschedulable.GetValueOrDefault(index);

    public void Reject(int index, string reason) => _unschedulable[index] = reason;

    public void Nominate(TaskId task, Nomination nomination) => _nominations[task] = nomination;

    public void RequeueAt(DateTimeOffset time) => _requeueAt = _requeueAt < time ? _requeueAt : time;

    /// <summary>Whether the time has passed. If not, requests another scheduler pass at that time.</summary>
    public bool IsDue(DateTimeOffset time)
    {
        if (time > now)
            RequeueAt(time);
        return time <= now;
    }

    /// <summary>Places tasks of one service revision. If one does not fit, the remaining ones do not either.</summary>
    /// <param name="tasks">all pending tasks; the same array in every call</param>
    /// <returns>the events that could make the remaining tasks schedulable; none if all are placed</returns>
    public RequeueEvents Place(ServiceTask[] tasks, TaskGroup batch)
    {
        if (Retained.IsEmpty)
            return PlaceBatch(tasks, batch);
        var service = batch.Request.Service;
        // Free the retained resources only for replacements that do not wait for a volume.
        var ready = tasks[batch.From..batch.To]
            .Where(task => task.Restart is not null && Volumes.BlockerOf(task) is null)
            .Select(task => task.Id).ToHashSet();
        // Tasks of other services that share this one's network or volumes release theirs too, or they would block it.
        Retained.ReleaseFor(service, task => task.ServiceId == service ? ready.Contains(task.Id) : ready.Count > 0);
        var events = PlaceBatch(tasks, batch);
        // Retained resources also become free when a replacement is placed, or when a volume move ends.
        var lacksResources = events.HasFlag(RequeueEvents.TaskEnds);
        return lacksResources ? events | RequeueEvents.TaskPlaced | RequeueEvents.Volumes : events;
    }

    private RequeueEvents PlaceBatch(ServiceTask[] tasks, TaskGroup batch)
    {
        Array.Resize(ref _assigned, tasks.Length);
        var dependencies = batch.Request.Dependencies.IsEmpty ? null : _colocation.NeededBy(batch.Request);
        var group = batch.IsWholeService
            ? new TaskGroupContext(batch.Request, Table, _colocation, networks)
            : GroupFor(batch.Request);
        var context = new BatchContext(tasks, batch, group, dependencies);
        if (tasks[batch.From].PinnedNode is not null)
            return PlacePinnedTasks(context);
        // The batch may be a slice of a larger group, so also count the tasks that earlier slices replace.
        for (var index = batch.From - batch.SliceOffset; index < batch.To; index++)
            if (NodeOfReplaced(tasks[index]) is { } node)
                group.AddTerminating(node.Value);
        return Volumes.AppliesTo(batch.Request.Service, batch.Request.Spec)
            ? PlaceWithVolumes(context)
            : PlaceWithoutVolumes(context);
    }

    private RequeueEvents PlaceWithoutVolumes(BatchContext context)
    {
        var (batch, placeNext) = (context.Batch, NodePickerFor(context.Group, context.Batch));
        for (var index = batch.From; index < batch.To; index++)
            if (!TryPlaceAnywhere(context, index, placeNext))
                return RejectAll(context, [.. Enumerable.Range(index, batch.To - index)]);
        return RequeueEvents.None;
    }

    /// <summary>Tasks with a volume node affinity are placed first, so that the others spread around them.</summary>
    private RequeueEvents PlaceWithVolumes(BatchContext context)
    {
        var batch = context.Batch;
        if (Volumes.HasNewVolume(context.Tasks[batch.From]) && WaitsForStack(batch.Request.Spec))
            return RequeueEvents.None;
        var (events, withoutAffinity) = (RequeueEvents.None, new List<int>());
        for (var index = batch.From; index < batch.To; index++)
        {
            events |= PlaceOnVolumeNode(context, index);
            if (!IsPlaced(index) && !_unschedulable.ContainsKey(index))
                withoutAffinity.Add(index);
        }
        return withoutAffinity.Count == 0 ? events : events | PlaceWithoutAffinity(context, withoutAffinity);
    }

    private RequeueEvents PlaceWithoutAffinity(BatchContext context, List<int> withoutAffinity)
    {
        var placeNext = NodePickerFor(context.Group, context.Batch);
        var (newlyBound, failed) = (new List<int>(), new List<int>());
        foreach (var index in withoutAffinity)
            if (!Volumes.Locate(context.Tasks[index]).Required.IsEmpty)
                newlyBound.Add(index); // placing an earlier task has bound their shared volume to a node
            else if (failed.Count > 0 || !TryPlaceAnywhere(context, index, placeNext))
                failed.Add(index);
        var events = failed.Count == 0 ? RequeueEvents.None : RejectAll(context, [.. failed]) | RequeueEvents.Volumes;
        foreach (var index in newlyBound)
            events |= PlaceOnVolumeNode(context, index);
        return events;
    }

    /// <summary>Tries the nodes that have the task's volumes. If none accepts it, the task waits for a required node,
    /// or for a preferred node that will be free soon. Otherwise the caller may place it on any node.</summary>
    private RequeueEvents PlaceOnVolumeNode(BatchContext context, int index)
    {
        var (task, group, events) = (context.Tasks[index], context.Group, RequeueEvents.None);
        var locality = group.Locality = Volumes.Locate(task); // the node filters read it
        var nodes = locality.Nodes.Select(id => Table.Find(id.Value)).OfType<Candidate>().ToArray();
        if (nodes.Where(node => Accepts(node, task, group)).MinBy(group.RankOf) is { } best)
            PlaceOn(context, index, best);
        else if (!locality.Required.IsEmpty)
        {
            var withAllVolumes = nodes.FirstOrDefault(node => locality.MissingOn(node.Node.Id) is null);
            events = WaitForNode(context, index, withAllVolumes, locality.ExplainRejection(group, Table));
        }
        else if (nodes.FirstOrDefault(node => IsFreeSoon(node, task, group)) is { } preferred)
        {
            events = RequeueEvents.All;
            _unschedulable.Add(index, UnschedulableReason.ForPinnedTask(group, preferred).Text);
        }
        group.Locality = DataLocation.Anywhere;
        return events;
    }

    /// <summary>A task may restart next to its data on a node that fails only the ready or disk filter.</summary>
    private bool Accepts(Candidate node, ServiceTask task, TaskGroupContext group) =>
        NodeFilters.All.FirstFailing(group, node) is not { } rejection
        || (IsWaivable(rejection) && VolumeDrains.MayPlaceOn(state, node.Node, task)
            && NodeFilters.All.RemoveAll(IsWaivable).PassAll(group, node));

    private static bool IsWaivable(NodeFilter filter) => filter.Name is "ready" or "disk";

    /// <summary>Whether this is the replica's previous node, and it is worth waiting for: the node has only missed a
    /// heartbeat, or only the old task blocks it.</summary>
    private bool IsFreeSoon(Candidate node, ServiceTask task, TaskGroupContext group)
    {
        if (Volumes.LastTaskOf(task)?.Eviction is not null || Volumes.LastNodeOf(task) != node.Node.Id)
            return false;
        if (node.Node.Status.State == NodeState.Unknown)
            return true;
        // In a start-first update, the old task stops only after this one runs, so waiting would never end.
        return Volumes.HasPredecessorOn(node.Node.Id, task) && NodeFilters.Static.PassAll(group, node)
            && state.Service(task.ServiceId)?.Spec.Update?.Order != UpdateOrder.StartFirst;
    }

    /// <summary>Delays placement if the stack has just gained a service, because more services may follow.</summary>
    private bool WaitsForStack(ServiceSpec spec)
    {
        // The creation time comes from another manager's clock, which may be far ahead.
        if (VolumeSharing.LastAdditionToStack(state, spec) is not { } added || (now - added).Duration() >= StackDelay)
            return false;
        RequeueAt(added + StackDelay);
        return true;
    }

    /// <summary>Each task is pinned to its own node, as in a global service, so each is placed separately.</summary>
    private RequeueEvents PlacePinnedTasks(BatchContext context)
    {
        var events = RequeueEvents.None;
        for (var index = context.Batch.From; index < context.Batch.To; index++)
            events |= PlacePinnedTask(context, index);
        return events;
    }

    private RequeueEvents PlacePinnedTask(BatchContext context, int index)
    {
        var (task, group) = (context.Tasks[index], context.Group);
        if (Volumes.BlockerOf(task) is { } blocker) // waits for a backup, restore, move or node report
        {
            _unschedulable.Add(index, blocker.ExplainRejection(group, Table).Text);
            return RequeueEvents.Volumes;
        }
        var node = Table.Find(task.PinnedNode!.Value.Value);
        if (node is null || NodeFilters.All.FirstFailing(group, node) is not null)
            return WaitForNode(context, index, node, UnschedulableReason.ForPinnedTask(group, node))
                | RequeueEvents.Volumes; // the end of a restore makes the restored task preemptible
        PlaceOn(context, index, node);
        return RequeueEvents.None;
    }

    private bool TryPlaceAnywhere(BatchContext context, int index, Func<Candidate?> placeNext)
    {
        if (!PassesClusterFilters(context.Group) || placeNext() is not { } node)
            return false;
        RecordPlacement(context, index, node);
        return true;
    }

    private void PlaceOn(BatchContext context, int index, Candidate node)
    {
        Table.ChangeLog.Add(node.Index); // tells the cached node rankings that this node has changed
        context.Group.Place(node);
        RecordPlacement(context, index, node);
    }

    private void RecordPlacement(BatchContext context, int index, Candidate node)
    {
        var (task, group) = (context.Tasks[index], context.Group);
        _assigned[index] = node;
        Retained.MarkPlaced(task);
        if (group.LastAllocation is { } allocation) // the allocated node resources, such as host ports
            _allocations.Add(index, allocation);
        if (!group.Request.Networks.IsEmpty)
            _addresses.Add(index, networks.AllocateAddresses(group.Request.Networks));
        if (group.Request.Spec.Template.HasMounts())
            _volumes.Add(index, Volumes.Bind(task, node.Node));
        if (context.Dependencies is { } dependencies)
            Preemptions.Protect(node, dependencies);
        _colocation.Placed.Add(task, node.Index);
    }

    /// <summary>These filters reject all nodes or none, so one node is enough to test them.</summary>
    private bool PassesClusterFilters(TaskGroupContext group) =>
        Table.Count > 0 && NodeFilters.Cluster.PassAll(group, Table[0]);

    private RequeueEvents RejectAll(BatchContext context, int[] indexes) =>
        RejectOrPreempt(context, indexes, UnschedulableReason.Of(context.Group, Table), requiredNode: null);

    /// <param name="node">the only node that the task can use; if there is none, the task preempts nothing</param>
    private RequeueEvents WaitForNode(BatchContext context, int index, Candidate? node, UnschedulableReason reason)
    {
        if (node is not null)
            return RejectOrPreempt(context, [index], reason, node);
        _unschedulable.Add(index, reason.Text);
        return reason.RequeueOn;
    }

    /// <param name="requiredNode">null if the tasks may run on any node</param>
    private RequeueEvents RejectOrPreempt(
        BatchContext context, int[] indexes, UnschedulableReason reason, Candidate? requiredNode)
    {
        var (group, priority) = (context.Group, context.Batch.Priority);
        foreach (var index in indexes)
            _unschedulable.Add(index, reason.Text);
        if ((Blocked is null && !priority.MayPreempt) || !PassesClusterFilters(group))
            return reason.RequeueOn;
        var preemptor = new Preemptor(group, priority, _colocation.NeededBy(group.Request))
        {
            OnlyNode = requiredNode, AreQueuesEnabled = Blocked is not null,
        };
        var blocked = Array.ConvertAll(indexes, index => context.Tasks[index]);
        if (Blocked is not null)
            Blocked.Add(new BlockedTasks(preemptor, blocked, indexes, reason.Text));
        else
            foreach (var (index, text) in indexes.Zip(Preemptions.Preempt(preemptor, blocked, reason.Text)))
                _unschedulable[index] = text;
        return reason.RequeueOn;
    }

    public SchedulingDecision ToDecision(ServiceTask[] tasks)
    {
        Array.Resize(ref _assigned, tasks.Length); // when nothing was tried it is still empty
        var placed = ImmutableArray.CreateBuilder<Placed>(tasks.Length);
        var unschedulable = ImmutableArray.CreateBuilder<Unschedulable>(_unschedulable.Count);
        for (var index = 0; index < tasks.Length; index++)
            if (_assigned[index] is { } node)
                placed.Add(new Placed(tasks[index], node.Node, _allocations.GetValueOrDefault(index))
                {
                    Addresses = _addresses.GetValueOrDefault(index, []),
                    Volumes = _volumes.GetValueOrDefault(index, []),
                });
            else if (_unschedulable.TryGetValue(index, out var reason))
                unschedulable.Add(new Unschedulable(tasks[index], reason)
                {
                    Nomination = _nominations.GetValueOrDefault(tasks[index].Id),
                });
        return new(placed.DrainToImmutable(), unschedulable.ToImmutable())
        {
            Preempted = [.. Preemptions.Planned], RequeueAt = _requeueAt,
        };
    }

    /// <summary>Builds a batch's per-node state, including this pass's placements and reserved capacity.</summary>
    public TaskGroupContext GroupFor(SchedulingRequest request)
    {
        var group = new TaskGroupContext(request, Table, _colocation, networks).LoadFromState(state, now);
        foreach (var (_, node) in _colocation.Placed.Of(request.Service))
            group.AddTasks(Table[node].Node.Key, 1);
        Preemptions.AddReservationsTo(group);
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

    private Func<Candidate?> NodePickerFor(TaskGroupContext group, TaskGroup batch)
    {
        if (group.Request.Strategy == SchedulingStrategy.Random)
            return new RandomPlacement(group, Table, seed + ((ulong)batch.SliceOffset << 32)).PlaceNext;
        return new RankedPlacement(group, rankings.For(group), Table).PlaceNext;
    }

    /// <param name="Group">the batch's scheduling state for each node, which the filters and the ranking read</param>
    /// <param name="Dependencies">the services that the batch needs on its nodes; null if none</param>
    private readonly record struct BatchContext(
        ServiceTask[] Tasks, TaskGroup Batch, TaskGroupContext Group, IReadOnlySet<ServiceId>? Dependencies);
}

/// <summary>Identical tasks that fit nowhere now.</summary>
/// <param name="Indexes">their positions among all pending tasks</param>
internal sealed record BlockedTasks(Preemptor Preemptor, ServiceTask[] Tasks, int[] Indexes, string Reason);
