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
    private const int MaxTasksForExactSpread = 64;

    /// <param name="Range">the batch's indexes among all pending tasks, and its tasks' common requirements</param>
    /// <param name="State">the per-node data that the filters and the ranking read</param>
    /// <param name="Dependencies">the services that the batch needs on its nodes; null if none</param>
    private readonly record struct Batch(
        ServiceTask[] Tasks, TaskGroup Range, TaskGroupContext State, IReadOnlySet<ServiceId>? Dependencies);

    private readonly Colocation _colocation = new(state, rankings.Table);
    private readonly Dictionary<TaskId, Nomination> _nominations = [];
    private readonly Dictionary<int, string> _unschedulable = [];
    private readonly Dictionary<int, TaskAllocation> _allocations = [];
    private readonly Dictionary<int, ImmutableArray<NetworkAddress>> _addresses = [];
    private readonly Dictionary<int, ImmutableArray<Volume>> _volumes = [];
    private Candidate?[] _assigned = [];
    private DateTimeOffset? _requeueAt;

    public TimeSpan StackDelay { get; init; }

    public CandidateTable Table { get; } = rankings.Table;

    public Preemptions Preemptions { get; } = new(state, rankings.Table, now);

    public VolumeLocator Volumes => field ??= new(state, now);

    /// <summary>The reservations and host ports of stopped tasks, kept for their replacements.</summary>
    public RetainedResources Retained { get; } = RetainedResources.AddTo(rankings.Table, state);

    public DateTimeOffset Now => now;

    /// <summary>Set by the fair-share queues, which decide on preemption themselves for the tasks added here.</summary>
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
    public RequeueEvents Place(ServiceTask[] tasks, TaskGroup range)
    {
        if (Retained.IsEmpty)
            return PlaceBatch(tasks, range);
        var service = range.Request.Service;
        var replacements = tasks[range.From..range.To]
            .Where(task => task.Restart is not null && Volumes.BlockerOf(task) is null) // not waiting for a volume
            .Select(task => task.Id).ToHashSet();
        // Free the resources that were kept for these replacements. If there are any, also free those of other
        // services' tasks that share this service's network or volumes, because they would block its placement.
        Retained.ReleaseFor(
            service, task => task.ServiceId == service ? replacements.Contains(task.Id) : replacements.Count > 0);
        var events = PlaceBatch(tasks, range);
        // Retained resources also become free when a replacement is placed, or when a volume move ends.
        var lacksResources = events.HasFlag(RequeueEvents.TaskEnds);
        return lacksResources ? events | RequeueEvents.TaskPlaced | RequeueEvents.Volumes : events;
    }

    private RequeueEvents PlaceBatch(ServiceTask[] tasks, TaskGroup range)
    {
        Array.Resize(ref _assigned, tasks.Length);
        var dependencies = range.Request.Dependencies.IsEmpty ? null : _colocation.NeededBy(range.Request);
        var batchState = range.IsWholeService
            ? new TaskGroupContext(range.Request, Table, _colocation, networks) { Pressure = new(state, Table) }
            : GroupFor(range.Request);
        var batch = new Batch(tasks, range, batchState, dependencies);
        if (tasks[range.From].PinnedNode is not null)
            return PlacePinnedTasks(batch);
        // Identical tasks may be split into several batches, so also count the tasks that the earlier batches replace.
        for (var index = range.From - range.SliceOffset; index < range.To; index++)
            if (NodeOfReplaced(tasks[index]) is { } node)
                batchState.AddTerminating(node.Value);
        foreach (var node in NodesOfSuperseded(tasks[range.From]))
            batchState.AddTerminating(node.Value);
        return Volumes.AppliesTo(range.Request.Service, range.Request.Spec)
            ? PlaceWithVolumes(batch)
            : PlaceWithoutVolumes(batch);
    }

    private RequeueEvents PlaceWithoutVolumes(Batch batch)
    {
        var (range, placeNext) = (batch.Range, NodePickerFor(batch));
        for (var index = range.From; index < range.To; index++)
            if (!TryPlaceAnywhere(batch, index, placeNext))
                return RejectAll(batch, [.. Enumerable.Range(index, range.To - index)]);
        return RequeueEvents.None;
    }

    /// <summary>Tasks with a volume node affinity are placed first, so that the others spread around them.</summary>
    private RequeueEvents PlaceWithVolumes(Batch batch)
    {
        if (Volumes.HasNewVolume(batch.Tasks[batch.Range.From]) && WaitsForStack(batch.Range.Request.Spec))
            return RequeueEvents.None;
        var (events, withoutAffinity) = (RequeueEvents.None, new List<int>());
        for (var index = batch.Range.From; index < batch.Range.To; index++)
        {
            events |= PlaceOnVolumeNode(batch, index);
            if (!IsPlaced(index) && !_unschedulable.ContainsKey(index))
                withoutAffinity.Add(index);
        }
        return withoutAffinity.Count == 0 ? events : events | PlaceWithoutAffinity(batch, withoutAffinity);
    }

    private RequeueEvents PlaceWithoutAffinity(Batch batch, List<int> withoutAffinity)
    {
        var placeNext = NodePickerFor(batch);
        var (newlyBound, failed) = (new List<int>(), new List<int>());
        foreach (var index in withoutAffinity)
            if (!Volumes.Locate(batch.Tasks[index]).Required.IsEmpty)
                newlyBound.Add(index); // placing an earlier task has bound their shared volume to a node
            else if (failed.Count > 0 || !TryPlaceAnywhere(batch, index, placeNext))
                failed.Add(index);
        var events = failed.Count == 0 ? RequeueEvents.None : RejectAll(batch, [.. failed]) | RequeueEvents.Volumes;
        foreach (var index in newlyBound)
            events |= PlaceOnVolumeNode(batch, index);
        return events;
    }

    /// <summary>Tries the nodes that have the task's volumes. If none accepts it, the task waits for a required node,
    /// or for a preferred node that will be free soon. Otherwise the caller may place it on any node.</summary>
    private RequeueEvents PlaceOnVolumeNode(Batch batch, int index)
    {
        var (task, batchState, events) = (batch.Tasks[index], batch.State, RequeueEvents.None);
        var locality = batchState.Locality = Volumes.Locate(task); // the node filters read it
        var nodes = locality.Nodes.Select(id => Table.Find(id.Value)).OfType<Candidate>().ToArray();
        if (nodes.Where(node => Accepts(node, task, batchState)).MinBy(batchState.RankOf) is { } best)
            PlaceOn(batch, index, best);
        else if (!locality.Required.IsEmpty)
        {
            var withAllVolumes = nodes.FirstOrDefault(node => locality.MissingOn(node.Node.Id) is null);
            events = WaitForNode(batch, index, withAllVolumes, locality.ExplainRejection(batchState, Table));
        }
        else if (nodes.FirstOrDefault(node => IsFreeSoon(node, task, batchState)) is { } preferred)
        {
            events = RequeueEvents.All;
            _unschedulable.Add(index, UnschedulableReason.ForPinnedTask(batchState, preferred).Text);
        }
        batchState.Locality = DataLocation.Anywhere;
        return events;
    }

    /// <summary>A task may restart next to its data on a node that fails only the ready or disk filter.</summary>
    private bool Accepts(Candidate node, ServiceTask task, TaskGroupContext batchState) =>
        NodeFilters.All.FirstFailing(batchState, node) is not { } rejection
        || (IsWaivable(rejection) && VolumeDrains.MayPlaceOn(state, node.Node, task)
            && NodeFilters.All.RemoveAll(IsWaivable).PassAll(batchState, node));

    private static bool IsWaivable(NodeFilter filter) => filter.Name is "ready" or "disk";

    /// <summary>Whether this is the replica's previous node, and it is worth waiting for: the node has only missed a
    /// heartbeat, or only the old task blocks it.</summary>
    private bool IsFreeSoon(Candidate node, ServiceTask task, TaskGroupContext batchState)
    {
        if (Volumes.LastTaskOf(task)?.Eviction is not null || Volumes.LastNodeOf(task) != node.Node.Id)
            return false;
        if (node.Node.Status.State == NodeState.Unknown)
            return true;
        // In a start-first update, the old task stops only after this one runs, so waiting would never end.
        return Volumes.HasPredecessorOn(node.Node.Id, task) && NodeFilters.Static.PassAll(batchState, node)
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
    private RequeueEvents PlacePinnedTasks(Batch batch)
    {
        var events = RequeueEvents.None;
        for (var index = batch.Range.From; index < batch.Range.To; index++)
            events |= PlacePinnedTask(batch, index);
        return events;
    }

    private RequeueEvents PlacePinnedTask(Batch batch, int index)
    {
        var (task, batchState) = (batch.Tasks[index], batch.State);
        if (Volumes.BlockerOf(task) is { } blocker) // waits for a backup, restore, move or node report
        {
            _unschedulable.Add(index, blocker.ExplainRejection(batchState, Table).Text);
            return RequeueEvents.Volumes;
        }
        var node = Table.Find(task.PinnedNode!.Value.Value);
        if (node is null || NodeFilters.All.FirstFailing(batchState, node) is not null)
            return WaitForNode(batch, index, node, UnschedulableReason.ForPinnedTask(batchState, node))
                | RequeueEvents.Volumes; // the end of a restore makes the restored task preemptible
        PlaceOn(batch, index, node);
        return RequeueEvents.None;
    }

    private bool TryPlaceAnywhere(Batch batch, int index, Func<Candidate?> placeNext)
    {
        if (!PassesClusterFilters(batch.State) || placeNext() is not { } node)
            return false;
        RecordPlacement(batch, index, node);
        return true;
    }

    private void PlaceOn(Batch batch, int index, Candidate node)
    {
        Table.ChangeLog.Add(node.Index); // tells the cached node rankings that this node has changed
        batch.State.Place(node);
        RecordPlacement(batch, index, node);
    }

    private void RecordPlacement(Batch batch, int index, Candidate node)
    {
        var (task, batchState) = (batch.Tasks[index], batch.State);
        _assigned[index] = node;
        Retained.MarkPlaced(task);
        if (batchState.LastAllocation is { } allocation) // the allocated node resources, such as host ports
            _allocations.Add(index, allocation);
        if (!batchState.Request.Networks.IsEmpty)
            _addresses.Add(index, networks.AllocateAddresses(batchState.Request.Networks));
        if (batchState.Request.Spec.Template.HasMounts())
            _volumes.Add(index, Volumes.Bind(task, node.Node));
        if (batch.Dependencies is { } dependencies)
            Preemptions.Protect(node, dependencies);
        _colocation.Placed.Add(task, node.Index);
    }

    /// <summary>These filters reject all nodes or none, so one node is enough to test them.</summary>
    private bool PassesClusterFilters(TaskGroupContext batchState) =>
        Table.Count > 0 && NodeFilters.Cluster.PassAll(batchState, Table[0]);

    private RequeueEvents RejectAll(Batch batch, int[] indexes) =>
        RejectOrPreempt(batch, indexes, UnschedulableReason.Of(batch.State, Table), requiredNode: null);

    /// <param name="node">the only node that the task can use; if there is none, the task preempts nothing</param>
    private RequeueEvents WaitForNode(Batch batch, int index, Candidate? node, UnschedulableReason reason)
    {
        if (node is not null)
            return RejectOrPreempt(batch, [index], reason, node);
        _unschedulable.Add(index, reason.Text);
        return reason.RequeueOn;
    }

    /// <param name="requiredNode">null if the tasks may run on any node</param>
    private RequeueEvents RejectOrPreempt(
        Batch batch, int[] indexes, UnschedulableReason reason, Candidate? requiredNode)
    {
        var (batchState, priority) = (batch.State, batch.Range.Priority);
        foreach (var index in indexes)
            _unschedulable.Add(index, reason.Text);
        if ((Blocked is null && !priority.MayPreempt) || !PassesClusterFilters(batchState))
            return reason.RequeueOn;
        var preemptor = new Preemptor(batchState, priority, _colocation.NeededBy(batchState.Request))
        {
            OnlyNode = requiredNode, AreQueuesEnabled = Blocked is not null,
        };
        var blocked = Array.ConvertAll(indexes, index => batch.Tasks[index]);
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
        var batchState = new TaskGroupContext(request, Table, _colocation, networks).LoadFromState(state, now);
        foreach (var (_, node) in _colocation.Placed.Of(request.Service))
            batchState.AddTasks(Table[node].Node.Key, 1);
        Preemptions.AddReservationsTo(batchState);
        Retained.CountTasksIn(batchState);
        return batchState;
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

    /// <summary>The nodes of old tasks whose replacements an earlier cycle has placed. With few replicas, counting them
    /// could send the remaining replacements to the node of the first.</summary>
    private IEnumerable<NodeId> NodesOfSuperseded(ServiceTask pending)
    {
        var tasks = state.TasksOf(pending.ServiceId);
        if (pending.Restart is null || tasks.Count > MaxTasksForExactSpread)
            return [];
        return tasks.Values.Where(task => task.NodeId is not null && task.Desired <= TaskState.Complete)
            .Select(NodeOfReplaced).OfType<NodeId>();
    }

    private Func<Candidate?> NodePickerFor(Batch batch) => batch.State.Request.Strategy == SchedulingStrategy.Random
        ? new RandomPlacement(batch.State, Table, seed + ((ulong)batch.Range.SliceOffset << 32)).PlaceNext
        : new RankedPlacement(batch.State, rankings.For(batch.State), Table).PlaceNext;
}

/// <summary>Identical tasks that fit nowhere now.</summary>
/// <param name="Indexes">their positions among all pending tasks</param>
internal sealed record BlockedTasks(Preemptor Preemptor, ServiceTask[] Tasks, int[] Indexes, string Reason);
