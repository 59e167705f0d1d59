using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <summary>Finds tasks to move to better nodes, like Kubernetes' descheduler. For each task that it tries, it asks
/// where the scheduler would place the task now, and whether that node is clearly better. Each move is planned in the
/// simulated state after the earlier moves. A <see cref="Candidate"/> is a node.</summary>
internal sealed class RebalancingCycle(
    StateSnapshot initial, DateTimeOffset now, RebalanceScope scope, UsageSnapshot? usage)
{
    private const int MaxSourceNodesPerMove = 8;

    /// <summary>The nodes that are reserved for pending tasks.</summary>
    private readonly HashSet<NodeId> _nominatedNodes =
        [.. initial.AllNamespaces.UnscheduledTasks.Select(task => task.Nomination?.Node).OfType<NodeId>()];

    private readonly HashSet<TaskId> _movedTasks = [];

    public MoveSimulation Simulation { get; } = new(initial, now, usage);

    private StateSnapshot State => Simulation.State;

    /// <summary>Moves the task off an overloaded node, if the target node would remain clearly less loaded.</summary>
    public TaskMove? MoveOffOverloaded(Service service, ServiceTask task, Candidate source) =>
        TryMove(service, SchedulingRequest.Of(service, State), task, source, isOverloaded: true);

    /// <returns>null if no move is worthwhile</returns>
    public TaskMove? NextMove(Service service)
    {
        var request = SchedulingRequest.Of(service, State);
        var tasksByNode = State.TasksOf(service.Id).Values.Where(MayMove).ToLookup(task => task.NodeId!.Value);
        var sources = tasksByNode.Select(tasks => Simulation.Nodes.Find(tasks.Key)).OfType<Candidate>();
        foreach (var source in FullestFirst(sources, Simulation.ContextFor(request)).Take(MaxSourceNodesPerMove))
        {
            // The youngest task has the least to lose.
            var youngest = tasksByNode[source.Node.Id].OrderByDescending(task => task.Meta.CreatedAt)
                .ThenBy(task => task.Key, StringComparer.Ordinal).First();
            if (TryMove(service, request, youngest, source, isOverloaded: false) is { } move)
                return move;
        }
        return null;
    }

    /// <summary>A task must be running, and moves once per plan. A database's primary never moves.</summary>
    public bool MayMove(ServiceTask task)
    {
        if (task is not { Desired: TaskState.Running, Eviction: null, NodeId: { } node })
            return false;
        var isInCooldown = task.StaysUntil > now && !scope.IgnoresCooldown;
        return task.Status is { State: TaskState.Running, IsPrimary: false } && !isInCooldown
            && !_movedTasks.Contains(task.Id) && State.Node(node) is { IsReady: true };
    }

    /// <summary>Sorts by the service's task count per topology domain, then per node, then by node rank.</summary>
    private Candidate[] FullestFirst(IEnumerable<Candidate> nodes, TaskGroupContext context)
    {
        var domainCounts = Simulation.DomainCountsOf(context);
        var sorted = nodes.OrderBy(_ => 0);
        foreach (var level in Enumerable.Range(0, context.Request.SpreadKeys.Length))
            sorted = sorted.ThenByDescending(node => domainCounts.Of(node)[level]);
        return sorted.ThenByDescending(context.ActiveTasksOn)
            .ThenByDescending(node => NodeRank.Of(context.Request, node) with { SoftViolations = 0, TieBreaker = 0 })
            .ThenBy(node => node.Index).ToArray();
    }

    private TaskMove? TryMove(
        Service service, SchedulingRequest request, ServiceTask task, Candidate source, bool isOverloaded)
    {
        var move = Simulation.BeginTrial(request, task, source);
        var (reason, dependsOnLoad) = move is null ? default : ReasonFor(move, request, isOverloaded);
        Simulation.Reset(source);
        if (move is null || reason is null)
            return null;
        // On a nominated node, the pending task goes first, so the replacement might be placed on the source again.
        if (_nominatedNodes.Contains(move.Target.Node.Id) || !Simulation.TryApply(move))
            return null;
        _movedTasks.Add(task.Id);
        return new TaskMove(service, task, source.Node, move.Target.Node, reason) { DependsOnLoad = dependsOnLoad };
    }

    /// <summary>Compares the two nodes by soft constraints and placement preferences. If they tie, the usage strategy
    /// compares their loads, and the spread strategy their task counts and reservations.</summary>
    /// <returns>a null reason if the task should stay</returns>
    private (string? Reason, bool DependsOnLoad) ReasonFor(TrialMove move, SchedulingRequest request, bool isOverloaded)
    {
        var (task, source, target, _, load) = move;
        var context = Simulation.ContextFor(request, source);
        var domains = Simulation.DomainCountsOf(context);
        if (MoveReason.TryDecideByPreferences(context, domains, source, target, out var reason))
            return (reason, false);
        if (!request.RanksByLoad)
            return (MoveReason.BySpread(context, source, target, State.DependentTasksOf(task.Id).Count > 0), false);
        if (!scope.MayRelieve(source.Node.Id))
            return (null, false);
        reason = isOverloaded ? load.ReasonToOffload(source, target) : load.ReasonToSpread(context, source, target);
        return (reason, true);
    }
}
