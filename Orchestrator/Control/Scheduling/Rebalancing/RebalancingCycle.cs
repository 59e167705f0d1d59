using Orchestrator.Control.Networks;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <summary>Finds tasks to move to better nodes, like Kubernetes' descheduler. Each move is planned in the simulated
/// state after the earlier moves. A task moves with its dependents, which use its network or volumes.</summary>
/// <remarks>A <see cref="Candidate"/> is a node with its reservations (<c>Allocated</c>) and its measured load.
/// A trial move changes <c>Allocated</c> and <c>Load.Used</c>. Real moves change <c>Load.Baseline</c>.</remarks>
internal sealed class RebalancingCycle
{
    private const int MaxSourceNodesPerMove = 8;

    private readonly DateTimeOffset _now;
    private readonly RebalanceScope _scope;
    private readonly UsageSnapshot? _usage;
    private readonly RankingCache _rankings;
    private readonly HashSet<NodeId> _nominatedNodes;
    private readonly HashSet<string> _movedTasks = new(StringComparer.Ordinal);
    private StateSnapshot _state;
    private Colocation _colocation; // evaluates affinities to other tasks
    private CycleNetworks _networks; // allocates addresses and cluster-wide ports

    public RebalancingCycle(StateSnapshot state, DateTimeOffset now, RebalanceScope scope, UsageSnapshot? usage)
    {
        (_state, _now, _scope, _usage) = (state, now, scope, usage);
        Nodes = new CandidateTable(state, usage);
        _rankings = new RankingCache(Nodes);
        _nominatedNodes = [.. state.AllNamespaces.UnscheduledTasks.Where(task => task.Nomination is not null)
            .Select(task => task.Nomination!.Node)];
        _colocation = new Colocation(state, Nodes);
        _networks = new CycleNetworks(state, new TaskAddresses(state));
    }

    public CandidateTable Nodes { get; }

    /// <summary>Adjusts the nodes' loads as if stopping and moving tasks had already left. Call it first.</summary>
    public void PredictLoads()
    {
        Nodes.Loads.Activate(_colocation.Placed);
        foreach (var task in _state.AllNamespaces.Tasks.Values)
        {
            var isTerminating = task is not { Desired: <= TaskState.Complete, Eviction: null }
                && task.Status.State.HoldsResources();
            if (!isTerminating || task.NodeId is not { } node || Nodes.Find(node.Value) is not { } source)
                continue;
            var load = LoadOf([task]);
            source.Load!.Baseline -= load.Freed;
            ResetToBaseline(source);
            if (task is { Desired: <= TaskState.Complete, Eviction.IsGraceful: true }
                && LikelyTarget(task, source) is { } target)
            {
                target.Load!.Baseline += load.Added;
                ResetToBaseline(target);
            }
        }
    }

    /// <summary>Moves the task off an overloaded node, if the target node would remain clearly less loaded.</summary>
    public TaskMove? MoveOffOverloaded(Service service, ServiceTask task, Candidate source)
    {
        _rankings.Trim();
        var found = FindMove(SchedulingRequest.Of(service, _state), task, source, isOverloaded: true);
        return found is not null && StateAfter(task, found) is { } next ? ApplyMove(service, task, found, next) : null;
    }

    /// <returns>null if no move is worthwhile</returns>
    public TaskMove? NextMove(Service service)
    {
        _rankings.Trim();
        var request = SchedulingRequest.Of(service, _state);
        // The youngest task on each node, which has the least to lose.
        var youngest = _state.TasksOf(service.Id).Values.Where(MayMove)
            .GroupBy(task => task.NodeId!.Value.Value, StringComparer.Ordinal)
            .ToDictionary(node => node.Key, node => node.OrderByDescending(task => task.Meta.CreatedAt)
                .ThenBy(task => task.Key, StringComparer.Ordinal).First(), StringComparer.Ordinal);
        foreach (var source in FullestFirst(youngest.Keys, SchedulerViewOf(request)).Take(MaxSourceNodesPerMove))
            if (FindMove(request, youngest[source.Node.Key], source, isOverloaded: false) is { } found
                && StateAfter(youngest[source.Node.Key], found) is { } state)
                return ApplyMove(service, youngest[source.Node.Key], found, state);
        return null;
    }

    /// <summary>A database's primary never moves. <c>StaysUntil</c> is a cool-down after a move was given up.</summary>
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
        return TrialPlace(SchedulerViewOf(SchedulingRequest.Of(service, _state), source), source);
    }

    /// <summary>Places the replacement. It cannot reuse the cluster-wide resources of the running old task.</summary>
    private Candidate? TrialPlace(TaskGroupContext context, Candidate source) =>
        NodeFilters.Cluster.PassAll(context, source)
            ? new RankedPlacement(context, _rankings.For(context), Nodes).PlaceNext()
            : null;

    /// <summary>The load that a move frees on the source, and adds to the target. A sample may be unusually low, so the
    /// added load is at least the service's average usage.</summary>
    private LoadMove LoadOf(IEnumerable<ServiceTask> tasks)
    {
        var (freed, added) = (default(LoadVector), default(LoadVector));
        foreach (var task in tasks)
        {
            var expected = Nodes.Loads.ExpectedUsageOf(task);
            var sampled = Nodes.Loads.SampleOf(task) ?? expected;
            (freed, added) = (freed + sampled, added + sampled.AtLeast(expected));
        }
        return new(freed, added);
    }

    /// <summary>Sorts by the service's task count per topology domain, then per node, then by node rank.</summary>
    private Candidate[] FullestFirst(IEnumerable<string> nodes, TaskGroupContext context)
    {
        var domainCounts = new TopologyCounts(context, _rankings.For(context));
        var sorted = nodes.Select(Nodes.Find).OfType<Candidate>().OrderBy(_ => 0);
        foreach (var level in Enumerable.Range(0, context.Request.SpreadKeys.Length))
            sorted = sorted.ThenByDescending(node => domainCounts.Of(node)[level]);
        return sorted.ThenByDescending(context.ActiveTasksOn)
            .ThenByDescending(node => NodeRank.Of(context.Request, node) with { SoftViolations = 0, TieBreaker = 0 })
            .ThenBy(node => node.Index).ToArray();
    }

    /// <summary>Removes a task from its node and finds where the scheduler would place it now.</summary>
    private FoundMove? FindMove(SchedulingRequest request, ServiceTask task, Candidate source, bool isOverloaded)
    {
        var load = TrialRemove(request, task, source);
        var context = SchedulerViewOf(request, source);
        var target = TrialPlace(context, source);
        var move = target is null || target == source
            ? null
            : MoveIfBetter(request, task, source, target, context.LastAllocation, load, isOverloaded);
        ResetToBaseline(source);
        // A nominated node is reserved for a pending task, so the replacement might be placed on the source again.
        return move is null || _nominatedNodes.Contains(move.Target.Node.Id) ? null : move;
    }

    private FoundMove? MoveIfBetter(
        SchedulingRequest request, ServiceTask task, Candidate source, Candidate target, TaskAllocation? allocation,
        LoadMove load, bool isOverloaded)
    {
        ResetToBaseline(target); // undoes the trial placement, so that both nodes are compared without the task
        var (context, dependsOnLoad) = (SchedulerViewOf(request, source), false);
        var usesLoadStrategy = request.Estimate is not null; // only that strategy estimates a task's load
        var reason = MoveReason.Of(context, new TopologyCounts(context, _rankings.For(context)), source, target,
            isShared: _state.DependentTasksOf(task.Id).Count > 0, byLoad: usesLoadStrategy ? LoadReason : null);
        return reason is null ? null : new FoundMove(target, allocation, reason, load, dependsOnLoad);

        // MoveReason calls this only if soft constraints and topology spread do not decide.
        string? LoadReason()
        {
            dependsOnLoad = true;
            if (_scope.LoadSources?.Contains(source.Node.Id) == false)
                return null; // the scope does not let tasks leave this node because of load
            return isOverloaded ? load.ReasonToOffload(source, target) : load.ReasonToSpread(context, source, target);
        }
    }

    private LoadMove TrialRemove(SchedulingRequest request, ServiceTask task, Candidate source)
    {
        var load = default(LoadMove);
        if (Nodes.Loads.IsActive)
        {
            load = LoadOf(SharedTasks.AllDependentsOf(task, _state).Append(task));
            source.Load!.Used -= load.Freed;
        }
        source.Allocated = source.Allocated.WithTask(request.Spec, task, -1);
        Nodes.ChangeLog.Add(source.Index); // makes the cached node rankings update this node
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
        var source = Nodes.Find(task.NodeId!.Value.Value)!;
        var dependentNodes = SharedTasks.AllDependentsOf(task, _state)
            .Select(dependent => after.Task(dependent.Id)!.NodeId).Select(node => Nodes.Find(node!.Value.Value)!);
        _state = after;
        _colocation = new Colocation(_state, Nodes);
        _networks = new CycleNetworks(_state, new TaskAddresses(_state));
        _movedTasks.Add(task.Key);
        if (Nodes.Loads.IsActive)
        {
            source.Load!.Baseline -= found.Load.Freed;
            found.Target.Load!.Baseline += found.Load.Added;
        }
        foreach (var changed in dependentNodes.Prepend(source).Append(found.Target).ToArray())
            ResetToBaseline(changed);
        return new TaskMove(service, task, source.Node, found.Target.Node, found.Reason)
        {
            DependsOnLoad = found.DependsOnLoad,
        };
    }

    /// <summary>The scheduler's per-node state for this service, such as task counts, in the simulation.</summary>
    private TaskGroupContext SchedulerViewOf(SchedulingRequest request, Candidate? vacated = null)
    {
        var context = new TaskGroupContext(request, Nodes, _colocation, _networks).LoadFromState(_state, _now);
        if (vacated is not null)
            context.AddTerminating(vacated.Node.Key);
        return context;
    }

    private void ResetToBaseline(Candidate candidate)
    {
        candidate.Allocated = _state.AllocatedOn(candidate.Node.Id);
        if (candidate.Load is { } load)
            load.Used = load.Baseline;
        Nodes.ChangeLog.Add(candidate.Index);
    }

    private sealed record FoundMove(
        Candidate Target, TaskAllocation? Allocation, string Reason, LoadMove Load, bool DependsOnLoad);
}
