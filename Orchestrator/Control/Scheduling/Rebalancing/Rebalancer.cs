using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <param name="MaxMoves">includes moves in progress</param>
/// <param name="WithLocalData">also moves tasks whose data stays behind on their node</param>
public sealed record RebalanceScope(IEnumerable<Service> Services, int MaxMoves, bool WithLocalData)
{
    /// <summary>Also moves tasks whose previous move was recently abandoned, before their cooldown ends.</summary>
    public bool IgnoresCooldown { get; init; } = true;

    /// <summary>The nodes that tasks may leave because of measured load; null for all.</summary>
    public IReadOnlySet<NodeId>? LoadSources { get; init; }

    /// <summary>How long a task must have run before it is moved off a hot (overloaded) node.</summary>
    public TimeSpan MinAge { get; init; } = TimeSpan.FromMinutes(1);

    public bool MayRelieve(NodeId node) => LoadSources is null || LoadSources.Contains(node);
}

public sealed record TaskMove(Service Service, ServiceTask Task, Node From, Node To, string Why)
{
    /// <summary>The move is based on usage samples, so noise may have caused it.</summary>
    public bool DependsOnLoad { get; init; }
}

public sealed record SkippedService(Service Service, string Why, bool IsTemporary);

public sealed record RebalancePlan(
    ImmutableArray<TaskMove> Moves, ImmutableArray<SkippedService> SkippedServices, int InProgress)
{
    /// <summary>Still hot after all moves, hottest first. Empty unless a service has the usage strategy.</summary>
    public ImmutableArray<HotNode> HotNodes { get; init; } = [];
}

public sealed record HotNode(Node Node, double LoadPercent);

/// <summary>
/// Plans moves so that running tasks are spread as if they were scheduled now. Pure. Each move improves the spread by
/// a whole task or a significant share of a node, so moves never oscillate.
/// </summary>
public static class Rebalancer
{
    public static bool IsAutomatic(Service service) => ServiceOptions.AutoRebalance.Of(service.Spec);

    public static bool RanksByUsage(Service service, StateSnapshot state) =>
        SchedulingRequest.StrategyOf(service.Spec, state) == SchedulingStrategy.Usage;

    /// <summary>Marks the tasks for eviction. They are then replaced within the service's update limits.</summary>
    /// <returns>changes that require the service to be unchanged</returns>
    public static IEnumerable<Change> Evict(IEnumerable<TaskMove> moves, DateTimeOffset now) => moves
        .GroupBy(move => move.Service.Key, StringComparer.Ordinal)
        .SelectMany(moved => moved
            .Select(move => Change.Update(
                StopPermit.RequestMove(move.Task, isDrain: false, $"rebalanced: {move.Why}", now)))
            .Prepend(Change.Precondition(moved.First().Service)));

    public static RebalancePlan Plan(
        StateSnapshot state, RebalanceScope scope, DateTimeOffset now, UsageSnapshot? usage = null)
    {
        var (movable, skipped) = (new List<Service>(), ImmutableArray.CreateBuilder<SkippedService>());
        foreach (var service in scope.Services)
            if (RebalanceBlocker.Of(state, service, scope.WithLocalData) is { } blocker)
                skipped.Add(blocker);
            else
                movable.Add(service);
        var inProgress = state.Tasks.Values
            .Count(task => task is { Eviction.IsGraceful: true, Desired: <= TaskState.Complete });
        var limit = scope.MaxMoves - inProgress;
        var cycle = new RebalancingCycle(state, now, scope, usage);
        var hasUsageStrategy = movable.Concat(skipped.Select(left => left.Service)).Any(s => RanksByUsage(s, state));
        if (!hasUsageStrategy)
            return new(Moves(movable, cycle, null, limit), skipped.ToImmutable(), inProgress);
        cycle.Simulation.PredictLoads();
        var byUsage = movable.Where(service => RanksByUsage(service, state)).ToDictionary(service => service.Id);
        var moves = Moves(movable, cycle, new HotNodeRelief(state, cycle, scope, byUsage, now), limit);
        return new(moves, skipped.ToImmutable(), inProgress)
        {
            HotNodes = [.. HotNodeRelief.HotNodes(cycle.Simulation.Nodes)
                .Select(hot => new HotNode(hot.Node.Node, (double)hot.Score / NodeLoad.OnePercent))],
        };
    }

    /// <summary>Repeats until no move is found, because one move can enable others.</summary>
    private static ImmutableArray<TaskMove> Moves(
        List<Service> services, RebalancingCycle cycle, HotNodeRelief? relief, int limit)
    {
        var moves = ImmutableArray.CreateBuilder<TaskMove>();
        int before;
        do
        {
            before = moves.Count;
            while (moves.Count < limit && relief?.NextMove() is { } relieving)
                moves.Add(relieving);
            foreach (var service in services)
                while (moves.Count < limit && cycle.NextMove(service) is { } move)
                    moves.Add(move);
        }
        while (moves.Count > before && moves.Count < limit);
        return moves.ToImmutable();
    }
}
