using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <summary>What is to be evened out.</summary>
/// <param name="MaxMoves">together with those that are under way already</param>
/// <param name="WithLocalData">also tasks whose data stays behind on their node</param>
public sealed record RebalanceScope(IEnumerable<Service> Services, int MaxMoves, bool WithLocalData)
{
    /// <summary>Also tasks of which a move was given up a short while ago.</summary>
    public bool WithGivenUp { get; init; } = true;

    /// <summary>The nodes that tasks may leave for a reason that depends on loads; null for all.</summary>
    public IReadOnlySet<NodeId>? LoadSources { get; init; }

    /// <summary>How long a task must have run before it is moved off a hot node.</summary>
    public TimeSpan MinAge { get; init; } = TimeSpan.FromMinutes(1);
}

/// <summary>A running task that had better run elsewhere.</summary>
/// <param name="Why">in words</param>
public sealed record TaskMove(Service Service, ServiceTask Task, Node From, Node To, string Why)
{
    /// <summary>The reason rests on usage samples, so noise may have caused it.</summary>
    public bool DependsOnLoad { get; init; }
}

/// <summary>A service that is not looked at.</summary>
/// <param name="Passes">so that it is worth looking again soon</param>
public sealed record LeftAlone(Service Service, string Why, bool Passes);

/// <param name="UnderWay">moves that were begun before and are not done</param>
public sealed record RebalancePlan(ImmutableArray<TaskMove> Moves, ImmutableArray<LeftAlone> LeftAlone, int UnderWay)
{
    /// <summary>Still hot after all moves, hottest first. Empty unless a service has the usage strategy.</summary>
    public ImmutableArray<HotNode> HotNodes { get; init; } = [];
}

public sealed record HotNode(Node Node, double LoadPercent);

/// <summary>
/// Which running tasks to move so that tasks are spread as if they were placed now. Pure. Each move makes the spread
/// better by a whole task (or a clear share of a node), so that no move is ever worth going back.
/// </summary>
public static class Rebalancer
{
    /// <summary>The service wants it without being asked.</summary>
    public static bool IsAutomatic(Service service) => ServiceOptions.AutoRebalance.Of(service.Spec);

    public static bool RanksByUsage(Service service, StateSnapshot state) =>
        SchedulingRequest.StrategyOf(service.Spec, state) == SchedulingStrategy.Usage;

    /// <summary>Marks the tasks: their replacements follow from that, within the limits of updates.</summary>
    /// <returns>changes that hold only for the service as it was</returns>
    public static IEnumerable<Change> Begin(IEnumerable<TaskMove> moves, DateTimeOffset now) => moves
        .GroupBy(move => move.Service.Key, StringComparer.Ordinal)
        .SelectMany(moved => moved
            .Select(move => Change.Update(
                StopPermit.RequestMove(move.Task, isDrain: false, $"rebalanced: {move.Why}", now)))
            .Prepend(Change.Require(moved.First().Service)));

    public static RebalancePlan Plan(
        StateSnapshot state, RebalanceScope scope, DateTimeOffset now, UsageSnapshot? usage = null)
    {
        var (movable, leftAlone) = (new List<Service>(), ImmutableArray.CreateBuilder<LeftAlone>());
        foreach (var service in scope.Services)
            if (MoveObstacle.Of(state, service, scope.WithLocalData) is { } hindrance)
                leftAlone.Add(hindrance);
            else
                movable.Add(service);
        var underWay = UnderWay(state);
        var most = scope.MaxMoves - underWay;
        var run = new RebalancingRun(state, now, scope, usage);
        if (!movable.Concat(leftAlone.Select(left => left.Service)).Any(service => RanksByUsage(service, state)))
            return new(Moves(movable, run, null, most), leftAlone.ToImmutable(), underWay);
        run.PredictLoads();
        var byUsage = movable.Where(service => RanksByUsage(service, state)).ToDictionary(service => service.Id);
        var moves = Moves(movable, run, new HotNodeRelief(state, run, scope, byUsage, now), most);
        return new(moves, leftAlone.ToImmutable(), underWay)
        {
            HotNodes = [.. HotNodeRelief.HotNodes(run.Nodes)
                .Select(hot => new HotNode(hot.Node.Node, (double)hot.Score / NodeLoad.OnePercent))],
        };
    }

    /// <summary>Again and again: what moves makes room, or another balance, for others.</summary>
    private static ImmutableArray<TaskMove> Moves(
        List<Service> services, RebalancingRun run, HotNodeRelief? relief, int most)
    {
        var moves = ImmutableArray.CreateBuilder<TaskMove>();
        int before;
        do
        {
            before = moves.Count;
            while (moves.Count < most && relief?.NextMove() is { } relieving)
                moves.Add(relieving);
            foreach (var service in services)
                while (moves.Count < most && run.NextMove(service) is { } move)
                    moves.Add(move);
        }
        while (moves.Count > before && moves.Count < most);
        return moves.ToImmutable();
    }

    private static int UnderWay(StateSnapshot state)
    {
        var count = 0;
        foreach (var task in state.Tasks.Values)
            count += task is { Eviction.Gentle: true, Desired: <= TaskState.Complete } ? 1 : 0;
        return count;
    }
}
