namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <summary>Rebalances opted-in services after nodes join or return, a few tasks at a time.</summary>
/// <remarks>For services with the usage strategy, it also moves tasks off nodes that stay overloaded.</remarks>
public sealed class RebalancingController : IController
{
    private const string ClusterKey = "all";

    private const int MaxConcurrentMovesInCluster = 5;

    /// <summary>Higher than the real limit, so that jitter in the load ranking hides no overloaded node.</summary>
    private const int MaxDryRunMoves = 50;

    /// <summary>Rebalancing waits this long after a node's state changes, since nodes often return together.</summary>
    private static readonly TimeSpan StableTime = TimeSpan.FromSeconds(30);

    /// <summary>Usage samples do not trigger a reconciliation, so node load is polled.</summary>
    private static readonly TimeSpan LoadCheckPeriod = TimeSpan.FromSeconds(30);

    /// <summary>Tasks are moved off a node only after every check for this long has found it overloaded.</summary>
    private static readonly TimeSpan MinOverloadTime = TimeSpan.FromMinutes(2);

    /// <summary>Younger tasks are not moved for load, so that a fluctuating load causes few restarts.</summary>
    private static readonly TimeSpan MinTaskAge = TimeSpan.FromMinutes(5);

    /// <summary>When each node's current overload began. Only in memory, so a new leader starts over.</summary>
    private Dictionary<NodeId, DateTimeOffset> _overloadedSince = [];

    /// <summary>Whether any service had opted in at the last decision. If not, task changes are ignored.</summary>
    private bool _hasOptedInService = true;

    public string Name => "rebalancing";

    public TableSet Watches { get; } = new(Table.Clusters, Table.Nodes, Table.Services, Table.Tasks);

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before) =>
        change.Keys is not { } keys || keys.Any(key => IsRelevant(key, change.Snapshot, before)) ? [ClusterKey] : [];

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        var (state, now) = (context.State, context.Now);
        var services = state.Services.Values.Where(Rebalancer.IsAutomatic).ToArray();
        var previousOverloads = _overloadedSince;
        _overloadedSince = []; // TrackOverload refills it. An early return therefore resets all overload timers.
        _hasOptedInService = services.Length > 0;
        if (!_hasOptedInService)
            return new([], null);
        if (LastNodeChange(state, now) is { } last && last + StableTime > now)
            return new([], last + StableTime);

        var scope = new RebalanceScope(services, MaxConcurrentMovesInCluster, WithLocalData: false)
        {
            IgnoresCooldown = false,
            MinAge = MinTaskAge,
        };
        Service[] byUsage = [.. services.Where(service => Rebalancer.RanksByUsage(service, state))];
        if (byUsage.Length > 0)
            TrackOverload(context, scope with { Services = byUsage, MaxMoves = MaxDryRunMoves }, previousOverloads);
        var nodesToRelieve = _overloadedSince.Where(node => now - node.Value >= MinOverloadTime)
            .Select(node => node.Key).ToHashSet();
        var plan = Rebalancer.Plan(state, scope with { LoadSources = nodesToRelieve }, now, context.Usage);
        foreach (var move in plan.Moves)
            _overloadedSince.Remove(move.From.Id); // the move changes the node's load
        var transactions = plan.Moves.GroupBy(move => move.Service.Id)
            .Select(moves => Transaction.Of([.. Rebalancer.Evict(moves, now)])).ToImmutableArray();
        if (byUsage.Length > 0)
            return new(transactions, now + LoadCheckPeriod);
        var hasTemporaryBlocker = plan.SkippedServices.Any(skipped => skipped.IsTemporary);
        return new(transactions, hasTemporaryBlocker ? now + StableTime : CooldownEnd(state, services, now));
    }

    /// <summary>Plans moves as a dry run. A node is overloaded if the plan moves a task off it for load.</summary>
    private void TrackOverload(
        ReconcileContext context, RebalanceScope scope, Dictionary<NodeId, DateTimeOffset> previous)
    {
        foreach (var move in Rebalancer.Plan(context.State, scope, context.Now, context.Usage).Moves)
            if (move.DependsOnLoad)
                _overloadedSince[move.From.Id] =
                    previous.TryGetValue(move.From.Id, out var since) && since < context.Now ? since : context.Now;
    }

    /// <summary>The earliest time at which a task whose move was abandoned may be moved again.</summary>
    private static DateTimeOffset? CooldownEnd(StateSnapshot state, Service[] services, DateTimeOffset now) => services
        .SelectMany(service => state.TasksOf(service.Id).Values)
        .Where(task => task.Desired == TaskState.Running).Select(task => task.StaysUntil)
        .Where(until => until > now).Min();

    /// <summary>Ignores future timestamps, which result from a clock that was set back.</summary>
    private static DateTimeOffset? LastNodeChange(StateSnapshot state, DateTimeOffset now) => state.Nodes.Values
        .Select(node => (DateTimeOffset?)node.Status.Since).Where(since => since <= now).Max();

    private bool IsRelevant(ChangedKey key, StateSnapshot after, StateSnapshot before) => key.Table switch
    {
        Table.Clusters => after.Cluster?.Spec.Strategy == SchedulingStrategy.Usage
            && before.Cluster?.Spec.Strategy != SchedulingStrategy.Usage,
        Table.Nodes => HasChanged(after.Node(new(key.Key)), before.Node(new(key.Key))),
        Table.Services => after.Services.TryGetValue(key.Key, out var service) && Rebalancer.IsAutomatic(service),
        Table.Tasks => _hasOptedInService && IsMoving(before, key.Key) && !IsMoving(after, key.Key),
        _ => false,
    };

    private static bool HasChanged(Node? after, Node? before) => after is not null
        && (after.Status.State != before?.Status.State || after.Spec.Availability != before.Spec.Availability);

    private static bool IsMoving(StateSnapshot state, string task) => state.Tasks.TryGetValue(task, out var moving)
        && moving.Eviction is { IsGraceful: true } && moving.Status.State.HoldsResources();
}
