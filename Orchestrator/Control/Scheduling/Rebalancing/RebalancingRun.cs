using Orchestrator.Control.Networks;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <summary>Finds moves one at a time, each in the state that results from the earlier ones.</summary>
internal sealed class RebalancingRun
{
    /// <summary>Limits the source nodes tried per move, fullest first.</summary>
    private const int MaxSources = 8;

    private readonly DateTimeOffset _now;
    private readonly RebalanceScope _scope;
    private readonly UsageSnapshot? _usage;
    private readonly CandidateTable _table;
    private readonly NodePools _pools;
    private readonly HashSet<NodeId> _nominated;
    private readonly HashSet<string> _moved = new(StringComparer.Ordinal);
    private StateSnapshot _state;
    private Neighbours _neighbours;
    private RunNetworks _networks;

    public RebalancingRun(StateSnapshot state, DateTimeOffset now, RebalanceScope scope, UsageSnapshot? usage)
    {
        (_state, _now, _scope, _usage) = (state, now, scope, usage);
        _table = new CandidateTable(state, usage);
        _pools = new NodePools(_table);
        _nominated = [.. state.Unscoped.UnplacedTasks.Where(task => task.Nomination is not null)
            .Select(task => task.Nomination!.Node)];
        _neighbours = new Neighbours(state, _table);
        _networks = new RunNetworks(state, new TaskAddresses(state));
    }

    public CandidateTable Nodes => _table;

    /// <summary>Computes the loads as they will be when the moves under way are done. Call it first.</summary>
    public void PredictLoads()
    {
        _table.Loads.Activate(_neighbours.Placed);
        foreach (var task in _state.Unscoped.Tasks.Values)
        {
            if (task is { Desired: <= TaskState.Complete, Eviction: null } || !task.Status.State.HoldsResources()
                || task.NodeId is not { } node || _table.Find(node.Value) is not { } source)
                continue;
            var load = LoadOf([task]);
            source.Load!.Stored -= load.Freed;
            Refresh(source);
            if (task is { Desired: <= TaskState.Complete, Eviction.Gentle: true }
                && LikelyTarget(task, source) is { } target)
            {
                target.Load!.Stored += load.Added;
                Refresh(target);
            }
        }
    }

    /// <summary>Moves the task off a hot node, if the scheduler's choice stays clearly cooler.</summary>
    public TaskMove? Relieve(Service service, ServiceTask task, Candidate source)
    {
        _pools.Trim();
        return FindMove(SchedulingRequest.Of(service, _state), task, source, relieves: true) is { } found
            && After(task, found) is { } state
            ? ApplyMove(service, task, found, state)
            : null;
    }

    /// <returns>null if no move is worthwhile</returns>
    public TaskMove? NextMove(Service service)
    {
        _pools.Trim();
        var request = SchedulingRequest.Of(service, _state);
        // The youngest task on each node, which has the least to lose.
        var tasks = _state.TasksOf(service.Id).Values.Where(MayMove)
            .GroupBy(task => task.NodeId!.Value.Value, StringComparer.Ordinal)
            .ToDictionary(node => node.Key, node => node.OrderByDescending(task => task.Meta.CreatedAt)
                .ThenBy(task => task.Key, StringComparer.Ordinal).First(), StringComparer.Ordinal);
        foreach (var source in FullestFirst(tasks.Keys, StandingOf(request)).Take(MaxSources))
            if (FindMove(request, tasks[source.Node.Key], source, relieves: false) is { } found
                && After(tasks[source.Node.Key], found) is { } state)
                return ApplyMove(service, tasks[source.Node.Key], found, state);
        return null;
    }

    public bool MayMove(ServiceTask task) => task is { Desired: TaskState.Running, Eviction: null, NodeId: { } node }
        && task.Status is { State: TaskState.Running, IsPrimary: false } && !_moved.Contains(task.Key)
        && (_scope.WithGivenUp || task.StaysUntil is not { } until || until <= _now)
        && _state.Node(node)?.IsReady == true;

    /// <returns>null if the replacement has a node already, or fits nowhere</returns>
    private Candidate? LikelyTarget(ServiceTask moving, Candidate source)
    {
        if (_state.Service(moving.ServiceId) is not { } service || _state.TasksOf(service.Id).Values.Any(task =>
            task.Restart?.Replaces == moving.Id && task.NodeId is not null && task.Status.State.HoldsResources()))
            return null;
        var group = StandingOf(SchedulingRequest.Of(service, _state), source);
        return NodeFilters.Cluster.PassAll(group, source)
            ? new RankedPlacement(group, _pools.For(group), _table).PlaceNext()
            : null;
    }

    /// <summary>One sample may be a lull, so the target must also have room for the service's usual usage.</summary>
    private LoadMove LoadOf(IEnumerable<ServiceTask> tasks)
    {
        var (freed, added) = (default(LoadVector), default(LoadVector));
        foreach (var task in tasks)
        {
            var expected = _table.Loads.ExpectedOf(task);
            var sampled = _table.Loads.SampleOf(task) ?? expected;
            (freed, added) = (freed + sampled, added + sampled.AtLeast(expected));
        }
        return new(freed, added);
    }

    private Candidate[] FullestFirst(IEnumerable<string> nodes, SpecialNodes group)
    {
        var branches = new BranchCounts(group, _pools.For(group));
        var sorted = nodes.Select(_table.Find).OfType<Candidate>().OrderBy(_ => 0);
        for (var level = 0; level < group.Request.Branches.Length; level++)
        {
            var depth = level;
            sorted = sorted.ThenByDescending(node => branches.Of(node)[depth]);
        }
        return
        [
            .. sorted.ThenByDescending(group.StayingOn)
                .ThenByDescending(node => NodeRank.Of(group.Request, node) with { Unmet = 0, Tie = 0 })
                .ThenBy(node => node.Index),
        ];
    }

    /// <summary>Removes a task from its node and finds where the scheduler would place it now.</summary>
    private Found? FindMove(SchedulingRequest request, ServiceTask task, Candidate source, bool relieves)
    {
        var load = default(LoadMove);
        if (_table.Loads.IsActive)
        {
            load = LoadOf(SharedTasks.FollowersOf(task, _state).Append(task));
            source.Load!.Used -= load.Freed;
        }
        source.Usage = source.Usage.WithTask(request.Spec, task, -1);
        _table.Journal.Add(source.Index);
        var group = StandingOf(request, source);
        // Both tasks overlap for a while, so the replacement cannot reuse the old task's cluster resources.
        var target = NodeFilters.Cluster.PassAll(group, source)
            ? new RankedPlacement(group, _pools.For(group), _table).PlaceNext()
            : null;
        var grant = group.LastGrant;
        string? why = null;
        var dependsOnLoad = false;
        if (target is not null && target != source)
        {
            Refresh(target);
            group = StandingOf(request, source);
            why = MoveReason.Of(group, new BranchCounts(group, _pools.For(group)), source, target,
                isShared: _state.SharersOf(task.Id).Count > 0,
                byLoad: request.Demand is null ? null : ByLoad);
        }
        Refresh(source);
        // The free capacity of a nominated node is set aside, so the replacement might return to its source.
        return why is null || _nominated.Contains(target!.Node.Id)
            ? null
            : new Found(target, grant, why, load, dependsOnLoad);

        string? ByLoad()
        {
            dependsOnLoad = true;
            return _scope.LoadSources?.Contains(source.Node.Id) == false ? null
                : relieves ? load.ForRelief(source, target)
                : load.ForAvailability(group, source, target);
        }
    }

    /// <summary>The state after the task and its sharers have moved.</summary>
    /// <returns>null if a sharer cannot be placed</returns>
    private StateSnapshot? After(ServiceTask task, Found found)
    {
        var followers = SharedTasks.FollowersOf(task, _state).Where(SharedTasks.IsStaying).ToArray();
        var builder = new StateBuilder(_state, changes: 1 + followers.Length);
        builder.Put(Table.Tasks, task, task with { NodeId = found.Target.Node.Id, Grant = found.Grant });
        foreach (var follower in followers)
            builder.Put(Table.Tasks, follower, follower with
            {
                NodeId = null, Grant = null, Status = new TaskStatus { State = TaskState.Pending },
            });
        var state = builder.Build(_state.Index);
        // A sharer may be tried before the sharer that it depends on, and then needs another round.
        for (var waiting = followers; waiting.Length > 0;)
        {
            var left = waiting.Length;
            state = Follow(state, waiting);
            waiting = [.. waiting.Where(follower => state.Task(follower.Id)!.NodeId is null)];
            if (waiting.Length == left)
                return null;
        }
        return state;
    }

    private StateSnapshot Follow(StateSnapshot state, ServiceTask[] followers)
    {
        var placed = new Scheduler().Decide(state, _now, seed: _state.Index, usage: _usage).Placed
            .ToDictionary(each => each.Task.Id);
        var builder = new StateBuilder(state, followers.Length);
        foreach (var follower in followers)
            if (placed.TryGetValue(follower.Id, out var found))
                builder.Put(Table.Tasks, state.Task(follower.Id), follower with
                {
                    NodeId = found.Node.Id, Grant = found.Grant,
                });
        return builder.Build(_state.Index);
    }

    private TaskMove ApplyMove(Service service, ServiceTask task, Found found, StateSnapshot after)
    {
        var source = _table.Find(task.NodeId!.Value.Value)!;
        var changed = SharedTasks.FollowersOf(task, _state).Select(follower => after.Task(follower.Id)!.NodeId)
            .Select(node => _table.Find(node!.Value.Value)!);
        _state = after;
        _neighbours = new Neighbours(_state, _table);
        _networks = new RunNetworks(_state, new TaskAddresses(_state));
        _moved.Add(task.Key);
        if (_table.Loads.IsActive)
        {
            source.Load!.Stored -= found.Load.Freed;
            found.Target.Load!.Stored += found.Load.Added;
        }
        foreach (var candidate in changed.Prepend(source).Append(found.Target).ToArray())
            Refresh(candidate);
        return new TaskMove(service, task, source.Node, found.Target.Node, found.Why)
        {
            DependsOnLoad = found.DependsOnLoad,
        };
    }

    private SpecialNodes StandingOf(SchedulingRequest request, Candidate? leaving = null)
    {
        var group = new SpecialNodes(request, _table, _neighbours, _networks).Read(_state, _now);
        if (leaving is not null)
            group.AddLeaving(leaving.Node.Key);
        return group;
    }

    /// <summary>Resets the candidate's usage to that of the state.</summary>
    private void Refresh(Candidate candidate)
    {
        candidate.Usage = _state.UsageOf(candidate.Node.Id);
        if (candidate.Load is { } load)
            load.Used = load.Stored;
        _table.Journal.Add(candidate.Index);
    }

    /// <param name="Grant">the task's grant on the target node</param>
    private sealed record Found(Candidate Target, TaskGrant? Grant, string Why, LoadMove Load, bool DependsOnLoad);
}
