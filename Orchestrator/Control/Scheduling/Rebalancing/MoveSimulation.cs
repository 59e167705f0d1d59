using Orchestrator.Control.Networks;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <param name="Allocation">the task's devices and host ports on the target</param>
internal sealed record TrialMove(
    ServiceTask Task, Candidate Source, Candidate Target, TaskAllocation? Allocation, LoadMove Load);

/// <summary>The cluster as it will be after the moves that rebalancing has planned so far. A task moves with its
/// dependents, which use its network or volumes.</summary>
/// <remarks>A <see cref="Candidate"/> is a node. Its reservations and its predicted load each have two values:
/// - Planned: <see cref="State"/> and <c>Load.Baseline</c>. <see cref="TryApply"/> adds a move to these.
/// - Trial: <c>Allocated</c> and <c>Load.Used</c>. The scheduler's code reads these, and changes them when it places a
///   task. <see cref="Reset"/> undoes a trial by setting them to the planned values.
/// Call <see cref="PredictLoads"/> once. Then, for each task, call <see cref="BeginTrial"/>, compare the two nodes, and
/// reset the source. To keep the move, call <see cref="TryApply"/>. No other method leaves a trial to undo.</remarks>
internal sealed class MoveSimulation(StateSnapshot initial, DateTimeOffset now, UsageSnapshot? usage)
{
    private readonly RankingCache _rankings = new(new CandidateTable(initial, usage));
    private Colocation? _colocation; // built on demand for the current state, like the networks
    private CycleNetworks? _networks;

    public StateSnapshot State { get; private set; } = initial;

    public CandidateTable Nodes => _rankings.Table;

    private Colocation Colocation => _colocation ??= new(State, Nodes);

    private CycleNetworks Networks => _networks ??= new(State, new TaskAddresses(State));

    /// <summary>Adjusts the nodes' loads as if stopping and moving tasks had already left.</summary>
    public void PredictLoads()
    {
        Nodes.Loads.Activate(Colocation.Placed); // loads are computed only on demand
        foreach (var task in State.AllNamespaces.Tasks.Values)
        {
            var isLeaving = !task.IsDesiredToRun() || task.Eviction is not null;
            if (!isLeaving || !task.Status.State.HoldsResources() || Nodes.Find(task.NodeId) is not { } source)
                continue;
            var load = LoadOf([task]);
            source.Load!.Baseline -= load.Freed;
            Reset(source);
            if (LikelyTargetOf(task, source) is { } target)
            {
                target.Load!.Baseline += load.Added;
                Reset(target);
            }
        }
    }

    /// <summary>The scheduler's per-node state for the service, such as its task counts.</summary>
    /// <param name="vacated">a node that one of the service's tasks is leaving</param>
    public TaskGroupContext ContextFor(SchedulingRequest request, Candidate? vacated = null)
    {
        var context = new TaskGroupContext(request, Nodes, Colocation, Networks).LoadFromState(State, now);
        if (vacated is not null)
            context.AddTerminating(vacated);
        return context;
    }

    public TopologyCounts DomainCountsOf(TaskGroupContext context) => new(context, _rankings.For(context));

    /// <summary>Takes the task off its node, and finds where the scheduler would place it now. The task is then on
    /// neither node, so that the caller can compare them. The caller must <see cref="Reset"/> the source.</summary>
    /// <returns>null if the task would return to its node, or fits nowhere</returns>
    public TrialMove? BeginTrial(SchedulingRequest request, ServiceTask task, Candidate source)
    {
        _rankings.Trim(); // each trial adds to the rankings' change log, which must not grow without limit
        var load = default(LoadMove);
        if (Nodes.Loads.IsActive)
        {
            load = LoadOf(SharedTasks.AllDependentsOf(task, State).Append(task));
            source.Load!.Used -= load.Freed;
        }
        Nodes.SetAllocated(source, source.Allocated.WithTask(request.Spec, task, -1));
        var context = ContextFor(request, source);
        var target = BestNode(context, source);
        return target is null || target == source ? null : new(task, source, target, context.LastAllocation, load);
    }

    public void Reset(Candidate node)
    {
        Nodes.SetAllocated(node, State.AllocatedOn(node.Node.Id));
        if (node.Load is { } load)
            load.Used = load.Baseline;
    }

    /// <returns>false if a dependent could not be placed; nothing has changed then</returns>
    public bool TryApply(TrialMove move)
    {
        if (StateAfter(move) is not { } after)
            return false;
        var dependents = SharedTasks.AllDependentsOf(move.Task, State);
        (State, _colocation, _networks) = (after, null, null);
        if (Nodes.Loads.IsActive)
        {
            move.Source.Load!.Baseline -= move.Load.Freed;
            move.Target.Load!.Baseline += move.Load.Added;
        }
        Reset(move.Source);
        foreach (var dependent in dependents)
            Reset(Nodes.Find(after.Task(dependent.Id)!.NodeId)!);
        Reset(move.Target);
        return true;
    }

    /// <returns>null if the task is not moving, or if its replacement has a node already or fits nowhere</returns>
    private Candidate? LikelyTargetOf(ServiceTask task, Candidate source)
    {
        var isMoving = task is { Desired: <= TaskState.Complete, Eviction.IsGraceful: true }; // not told to stop yet
        if (!isMoving || State.Service(task.ServiceId) is not { } service)
            return null;
        var isReplaced = State.TasksOf(service.Id).Values.Any(other =>
            other.Restart?.Replaces == task.Id && other.NodeId is not null && other.Status.State.HoldsResources());
        return isReplaced ? null : BestNode(ContextFor(SchedulingRequest.Of(service, State), source), source);
    }

    /// <summary>The node on which the scheduler would place the task's replacement. Resets that node, which undoes the
    /// placement. <c>context.LastAllocation</c> keeps the devices and host ports that were chosen.</summary>
    private Candidate? BestNode(TaskGroupContext context, Candidate source)
    {
        // The replacement starts while the old task runs, so it needs its own address, for example. Such filters give
        // the same result for every node, so they are tested on just one.
        if (!NodeFilters.Cluster.PassAll(context, source))
            return null;
        var best = new RankedPlacement(context, _rankings.For(context), Nodes).PlaceNext();
        if (best is not null)
            Reset(best);
        return best;
    }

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

    /// <summary>The state after the task and its dependents have moved; null if a dependent cannot be placed.</summary>
    private StateSnapshot? StateAfter(TrialMove move)
    {
        var task = move.Task;
        var dependents = SharedTasks.AllDependentsOf(task, State).Where(SharedTasks.IsActive).ToArray();
        var builder = new StateBuilder(State, changes: 1 + dependents.Length);
        builder.Put(Table.Tasks, task, task with { NodeId = move.Target.Node.Id, Allocation = move.Allocation });
        foreach (var dependent in dependents)
            builder.Put(Table.Tasks, dependent, dependent with
            {
                NodeId = null, Allocation = null, Status = new TaskStatus { State = TaskState.Pending },
            });
        var state = builder.Build(State.Index);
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
        var placed = new Scheduler().Decide(state, now, seed: State.Index, usage: usage).Placed
            .ToDictionary(placement => placement.Task.Id);
        var builder = new StateBuilder(state, dependents.Length);
        foreach (var dependent in dependents)
            if (placed.TryGetValue(dependent.Id, out var found))
                builder.Put(Table.Tasks, state.Task(dependent.Id),
                    dependent with { NodeId = found.Node.Id, Allocation = found.Allocation });
        return builder.Build(State.Index);
    }
}
