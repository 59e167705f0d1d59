using Orchestrator.Control.Networks;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <summary>
/// Finds tasks to move to better nodes, like Kubernetes' descheduler. Each move is planned in the simulated state that
/// results from the earlier moves. A task moves with its dependents: the tasks that use its network or volumes.
/// A <see cref="Candidate"/> is a node. Its <c>Usage</c> counts reservations, and its <c>Load</c> is measured.
/// </summary>
internal sealed class RebalancingCycle
{
    /// <summary>Limits the source nodes tried per move, fullest first.</summary>
    private const int MaxSources = 8;

    private readonly DateTimeOffset _now;
    private readonly RebalanceScope _scope;
    private readonly UsageSnapshot? _usage;
    private readonly CandidateTable _table;
    private readonly RankingCache _rankings;
    private readonly HashSet<NodeId> _nominatedNodes;
    private readonly HashSet<string> _movedTasks = new(StringComparer.Ordinal);
    private StateSnapshot _state;
    private Colocation _colocation;
    private CycleNetworks _networks;

    public RebalancingCycle(StateSnapshot state, DateTimeOffset now, RebalanceScope scope, UsageSnapshot? usage)
    {
        (_state, _now, _scope, _usage) = (state, now, scope, usage);
        _table = new CandidateTable(state, usage);
        _rankings = new RankingCache(_table);
        _nominatedNodes = [.. state.AllNamespaces.UnscheduledTasks.Where(task => task.Nomination is not null)
            .Select(task => task.Nomination!.Node)];
        _colocation = new Colocation(state, _table);
        _networks = new CycleNetworks(state, new TaskAddresses(state));
    }

    public CandidateTable Nodes => _table;

    /// <summary>Adjusts the nodes' loads as if stopping and moving tasks had already left. Call it first.</summary>
    public void PredictLoads()
    {
        _table.Loads.Activate(_colocation.Placed);
        foreach (var task in _state.AllNamespaces.Tasks.Values)
        {
            var isTerminating = task is not { Desired: <= TaskState.Complete, Eviction: null }
                && task.Status.State.HoldsResources();
            if (!isTerminating || task.NodeId is not { } node || _table.Find(node.Value) is not { } source)
                continue;
            var load = LoadOf([task]);
            source.Load!.Baseline -= load.Freed;
            ResetNode(source);
            if (task is { Desired: <= TaskState.Complete, Eviction.IsGraceful: true }
                && LikelyTarget(task, source) is { } target)
            {
                target.Load!.Baseline += load.Added;
                ResetNode(target);
            }
        }
    }

    /// <summary>Moves the task off an overloaded node, if the target node would remain clearly less loaded.</summary>
    public TaskMove? MoveOffOverloaded(Service service, ServiceTask task, Candidate source)
    {
        _rankings.Trim();
        return FindMove(SchedulingRequest.Of(service, _state), task, source, isOverloaded: true) is { } found
            && StateAfter(task, found) is { } state
            ? ApplyMove(service, task, found, state)
            : null;
    }

    /// <returns>null if no move is worthwhile</returns>
    public TaskMove? NextMove(Service service)
    {
        _rankings.Trim();
        var request = SchedulingRequest.Of(service, _state);
        // The youngest task on each node, which has the least to lose.
        var tasks = _state.TasksOf(service.Id).Values.Where(MayMove)
            .GroupBy(task => task.NodeId!.Value.Value, StringComparer.Ordinal)
            .ToDictionary(node => node.Key, node => node.OrderByDescending(task => task.Meta.CreatedAt)
                .ThenBy(task => task.Key, StringComparer.Ordinal).First(), StringComparer.Ordinal);
        foreach (var source in FullestFirst(tasks.Keys, SchedulerViewOf(request)).Take(MaxSources))
            if (FindMove(request, tasks[source.Node.Key], source, isOverloaded: false) is { } found
                && StateAfter(tasks[source.Node.Key], found) is { } state)
                return ApplyMove(service, tasks[source.Node.Key], found, state);
        return null;
    }

    /// <summary>A database's primary never moves. <c>StaysUntil</c> is a cool-down after an abandoned move.</summary>
    public bool MayMove(ServiceTask task) => task is { Desired: TaskState.Running, Eviction: null, NodeId: { } node }
        && task.Status is { State: TaskState.Running, IsPrimary: false } && !_movedTasks.Contains(task.Key)
        && (_scope.IncludesAbandoned || task.StaysUntil is not { } until || until <= _now)
        && _state.Node(node)?.IsReady == true;

    /// <returns>null if the replacement has a node already, or fits nowhere</returns>
    private Candidate? LikelyTarget(ServiceTask moving, Candidate source)
    {
        if (_state.Service(moving.ServiceId) is not { } service || _state.TasksOf(service.Id).Values.Any(task =>
            task.Restart?.Replaces == moving.Id && task.NodeId is not null && task.Status.State.HoldsResources()))
            return null;
        return PlaceReplacement(SchedulerViewOf(SchedulingRequest.Of(service, _state), source), source);
    }

    /// <summary>The old task still runs, so its replacement cannot reuse its cluster-wide resources.</summary>
    private Candidate? PlaceReplacement(TaskGroupContext group, Candidate source) =>
        NodeFilters.Cluster.PassAll(group, source)
            ? new RankedPlacement(group, _rankings.For(group), _table).PlaceNext()
            : null;

    /// <summary>The load that a move frees on the source, and adds to the target. A sample may be unusually low, so the
    /// added load is at least the service's typical usage.</summary>
    private LoadMove LoadOf(IEnumerable<ServiceTask> tasks)
    {
        var (freed, added) = (default(LoadVector), default(LoadVector));
        foreach (var task in tasks)
        {
            var expected = _table.Loads.ExpectedUsageOf(task);
            var sampled = _table.Loads.SampleOf(task) ?? expected;
            (freed, added) = (freed + sampled, added + sampled.AtLeast(expected));
        }
        return new(freed, added);
    }

    /// <summary>Sorts by the service's task count per topology domain, then per node, then by node rank.</summary>
    private Candidate[] FullestFirst(IEnumerable<string> nodes, TaskGroupContext group)
    {
        var domainCounts = new TopologyCounts(group, _rankings.For(group));
        var sorted = nodes.Select(_table.Find).OfType<Candidate>().OrderBy(_ => 0);
        for (var level = 0; level < group.Request.SpreadKeys.Length; level++)
        {
            var depth = level;
            sorted = sorted.ThenByDescending(node => domainCounts.Of(node)[depth]);
        }
        return sorted.ThenByDescending(group.ActiveTasksOn)
            .ThenByDescending(node => NodeRank.Of(group.Request, node) with { SoftViolations = 0, TieBreaker = 0 })
            .ThenBy(node => node.Index).ToArray();
    }

    /// <summary>Removes a task from its node and finds where the scheduler would place it now.</summary>
    private FoundMove? FindMove(SchedulingRequest request, ServiceTask task, Candidate source, bool isOverloaded)
    {
        var load = TakeOffNode(request, task, source);
        var group = SchedulerViewOf(request, source);
        var target = PlaceReplacement(group, source);
        var move = target is null || target == source
            ? null
            : MoveIfBetter(request, task, source, target, group.LastAllocation, load, isOverloaded);
        ResetNode(source);
        // A nominated node is reserved for a pending task, so the replacement might be placed on the source again.
        return move is null || _nominatedNodes.Contains(move.Target.Node.Id) ? null : move;
    }

    private FoundMove? MoveIfBetter(
        SchedulingRequest request, ServiceTask task, Candidate source, Candidate target, TaskAllocation? allocation,
        LoadMove load, bool isOverloaded)
    {
        ResetNode(target); // undoes the trial placement, so that both nodes are compared without the task
        var (group, dependsOnLoad) = (SchedulerViewOf(request, source), false);
        var reason = MoveReason.Of(group, new TopologyCounts(group, _rankings.For(group)), source, target,
            isShared: _state.DependentTasksOf(task.Id).Count > 0, byLoad: request.Estimate is null ? null : LoadReason);
        return reason is null ? null : new FoundMove(target, allocation, reason, load, dependsOnLoad);

        string? LoadReason()
        {
            dependsOnLoad = true;
            if (_scope.LoadSources?.Contains(source.Node.Id) == false)
                return null;
            return isOverloaded ? load.ReasonToOffload(source, target) : load.ReasonToSpread(group, source, target);
        }
    }

    /// <summary>Subtracts the task from the source's usage and load. <see cref="ResetNode"/> undoes this.</summary>
    private LoadMove TakeOffNode(SchedulingRequest request, ServiceTask task, Candidate source)
    {
        var load = default(LoadMove);
        if (_table.Loads.IsActive)
        {
            load = LoadOf(SharedTasks.AllDependentsOf(task, _state).Append(task));
            source.Load!.Used -= load.Freed;
        }
        source.Allocated = source.Allocated.WithTask(request.Spec, task, -1);
        _table.ChangeLog.Add(source.Index); // makes the cached node rankings (_pools) update this node
        return load;
    }

    /// <summary>The state after the task and its dependents have moved; null if a dependent cannot be placed.</summary>
    private StateSnapshot? StateAfter(ServiceTask task, FoundMove found)
    {
        var dependents = SharedTasks.AllDependentsOf(task, _state).Where(SharedTasks.IsActive).ToArray();
        var builder = new StateBuilder(_state, changes: 1 + dependents.Length);
        builder.Put(Table.Tasks, task, task with { NodeId = found.Target.Node.Id, Allocation = found.Allocation });
        foreach (var dependent in dependents)
            builder.Put(Table.Tasks, dependent, dependent with
            {
                NodeId = null, Allocation = null, Status = new TaskStatus { State = TaskState.Pending },
            });
        var state = builder.Build(_state.Index);
        // A dependent may be tried before a task that it depends on, and then needs another round.
        for (var waiting = dependents; waiting.Length > 0;)
        {
            var waitingBefore = waiting.Length;
            state = PlaceDependents(state, waiting);
            waiting = [.. waiting.Where(dependent => state.Task(dependent.Id)!.NodeId is null)];
            if (waiting.Length == waitingBefore)
                return null;
        }
        return state;
    }

    private StateSnapshot PlaceDependents(StateSnapshot state, ServiceTask[] dependents)
    {
        var placed = new Scheduler().Decide(state, _now, seed: _state.Index, usage: _usage).Placed
            .ToDictionary(placement => placement.Task.Id);
        var builder = new StateBuilder(state, dependents.Length);
        foreach (var dependent in dependents)
            if (placed.TryGetValue(dependent.Id, out var found))
                builder.Put(Table.Tasks, state.Task(dependent.Id),
                    dependent with { NodeId = found.Node.Id, Allocation = found.Allocation });
        return builder.Build(_state.Index);
    }

    private TaskMove ApplyMove(Service service, ServiceTask task, FoundMove found, StateSnapshot after)
    {
        var source = _table.Find(task.NodeId!.Value.Value)!;
        var dependentNodes = SharedTasks.AllDependentsOf(task, _state)
            .Select(dependent => after.Task(dependent.Id)!.NodeId).Select(node => _table.Find(node!.Value.Value)!);
        _state = after;
        _colocation = new Colocation(_state, _table);
        _networks = new CycleNetworks(_state, new TaskAddresses(_state));
        _movedTasks.Add(task.Key);
        if (_table.Loads.IsActive)
        {
            source.Load!.Baseline -= found.Load.Freed;
            found.Target.Load!.Baseline += found.Load.Added;
        }
        foreach (var candidate in dependentNodes.Prepend(source).Append(found.Target).ToArray())
            ResetNode(candidate);
        return new TaskMove(service, task, source.Node, found.Target.Node, found.Reason)
        {
            DependsOnLoad = found.DependsOnLoad,
        };
    }

    /// <summary>The scheduler's view of all nodes for this service, in the simulated state.</summary>
    private TaskGroupContext SchedulerViewOf(SchedulingRequest request, Candidate? vacated = null)
    {
        var group = new TaskGroupContext(request, _table, _colocation, _networks).LoadFromState(_state, _now);
        if (vacated is not null)
            group.AddTerminating(vacated.Node.Key);
        return group;
    }

    /// <summary>Undoes tentative changes to the node's usage and load.</summary>
    private void ResetNode(Candidate candidate)
    {
        candidate.Allocated = _state.AllocatedOn(candidate.Node.Id);
        if (candidate.Load is { } load)
            load.Used = load.Baseline;
        _table.ChangeLog.Add(candidate.Index);
    }

    private sealed record FoundMove(
        Candidate Target, TaskAllocation? Allocation, string Reason, LoadMove Load, bool DependsOnLoad);
}
