using Orchestrator.Control.Scheduling.Affinities;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;
using Orchestrator.Core.Scheduling;

namespace Orchestrator.Control.Scheduling;

/// <summary>
/// The per-node scheduling state of a group of identical pending tasks: the service's task and failure counts, its
/// affinities, and its dependencies (tasks whose network or volumes it shares). Nodes with such state are ranked for
/// this group and listed in <see cref="GroupRanked"/>. All other nodes keep their cached <see cref="NodeRanking"/> rank.
/// </summary>
internal sealed class TaskGroupContext
{
    /// <summary>With this many failures within <see cref="FailureWindow"/>, a node ranks last.</summary>
    public const int FailureThreshold = 3;

    /// <summary>The usage strategy adds this load to a node that runs all other replicas, and proportionally less for
    /// fewer replicas. Otherwise an idle node would get every replica and become a single point of failure.</summary>
    private const long AllReplicasPenalty = 75 * NodeLoad.OnePercent;

    public static readonly TimeSpan FailureWindow = TimeSpan.FromMinutes(5);

    private readonly CandidateTable _table;
    private readonly GroupAffinities _affinities;
    private readonly GroupDependencies _dependencies;
    private readonly long _groupId;
    private readonly List<Candidate> _groupRanked = [];

    /// <summary>Per node, the number of other members of the service's database cluster. Null without any.</summary>
    private readonly Dictionary<Candidate, int>? _databaseMembers;

    public TaskGroupContext(SchedulingRequest request, CandidateTable table, Colocation colocation, CycleNetworks networks)
    {
        (Request, _table, _groupId, Networks) = (request, table, table.NextGroupId(), networks);
        if (request.Strategy == SchedulingStrategy.Usage)
        {
            table.Loads.Activate(colocation.Placed);
            request.Estimate = table.Loads.EstimateOf(request);
        }
        (_affinities, _dependencies) = (colocation.AffinitiesOf(request), colocation.DependenciesOf(request));
        if (_affinities != GroupAffinities.None)
            foreach (var node in _affinities.NodesWithOwnRank())
                MarkRanked(table[node]);
        foreach (var node in _dependencies.NodesOfFirst())
            MarkRanked(table[node]);
        foreach (var node in colocation.NodesOfDatabasePeers(request))
        {
            _databaseMembers ??= [];
            _databaseMembers[MarkRanked(node)] = _databaseMembers.GetValueOrDefault(node) + 1;
        }
    }

    public SchedulingRequest Request { get; }

    public CycleNetworks Networks { get; }

    /// <summary>The nodes with the local data of the task being placed. Replicas may have different volumes.</summary>
    public DataLocation Locality { get; set; } = DataLocation.Anywhere;

    /// <summary>Admits replacements to nodes under memory or disk pressure. Null without earlier tasks.</summary>
    public PressureToleration? Pressure { get; private set; }

    /// <summary>The group's unique number within the table, from 1.</summary>
    public long Group => _groupId;

    public IReadOnlyList<Candidate> GroupRanked => _groupRanked;

    /// <summary>The node resources, such as host ports, that the last <see cref="Place"/> has allocated.</summary>
    public TaskAllocation? LastAllocation { get; private set; }

    public TaskGroupContext LoadFromState(StateSnapshot state, DateTimeOffset now)
    {
        Pressure = new PressureToleration(state, _table);
        foreach (var (node, count) in state.TaskCountsByNode(Request.Service))
            AddTasks(node, count);
        var failures = state.FailuresOf(Request.Service);
        if (!failures.IsEmpty)
            AddFailures(failures.Values, now);
        return this;
    }

    /// <summary>Counts tasks of the service that hold resources on the node.</summary>
    public void AddTasks(string node, int count)
    {
        if (_table.Find(node) is { } candidate)
            MarkRanked(candidate).AddTasks(count);
    }

    /// <summary>Records a task that is being replaced. It counts for per-node limits, but not for spreading.</summary>
    public void AddTerminating(string node)
    {
        if (_table.Find(node) is { } candidate)
            MarkRanked(candidate).AddTerminating();
    }

    private void AddFailures(IEnumerable<ServiceTask> tasks, DateTimeOffset now)
    {
        foreach (var task in tasks)
            if (task.Revision == Request.Revision && now - task.Status.Timestamp < FailureWindow
                && task.NodeId is { } node && _table.Find(node.Value) is { } candidate)
                MarkRanked(candidate).AddFailure();
    }

    /// <returns>the other nodes whose rank this placement has changed</returns>
    public IReadOnlyList<Candidate> Place(Candidate candidate)
    {
        // Skip one host port per earlier failure, because a port that another process has bound would fail every time.
        LastAllocation = NodeAllocator.Choose(this, candidate.Node, candidate.Allocated, candidate.FailuresIn(_groupId),
            _dependencies.Choose(candidate));
        Occupy(candidate, LastAllocation);
        var unmetBefore = _affinities.UnmetSoftCountWithoutMatch;
        var changed = _affinities.Place(candidate);
        foreach (var node in changed)
            MarkRanked(_table[node]);
        // If a soft affinity just got its first match, all nodes without a match now violate it and rank lower.
        return unmetBefore != _affinities.UnmetSoftCountWithoutMatch ? _groupRanked : Candidates(changed);
    }

    /// <summary>Reserves capacity for a task that must wait for others to stop, like a nominated node.</summary>
    /// <param name="left">the node's usage after those tasks have stopped</param>
    public void Reserve(Candidate candidate, NodeAllocation left)
    {
        var allocation = NodeAllocator.Choose(this, candidate.Node, left, skipped: 0, _dependencies.Choose(candidate));
        Occupy(candidate, allocation);
        AddToAffinities(candidate);
    }

    /// <summary>Counts an earlier <see cref="Reserve"/>, whose resources are already part of the node's usage.</summary>
    public void AddReservation(Candidate candidate)
    {
        MarkRanked(candidate).AddTasks(1);
        AddToAffinities(candidate);
    }

    public int TasksOn(Candidate candidate) => candidate.TasksIn(_groupId);

    /// <summary>The task count used for spreading.</summary>
    public int ActiveTasksOn(Candidate candidate) => candidate.ActiveTasksIn(_groupId);

    public bool IsGroupRanked(Candidate candidate) => candidate.HasCountersFor(_groupId);

    /// <summary>Only <see cref="GroupRanked"/> nodes can satisfy the affinities or dependencies.</summary>
    public bool RequiresMatch => _affinities.RequiresMatch || !_dependencies.IsEmpty;

    public bool MeetsAffinities(Candidate candidate) => _affinities.AreMet(candidate);

    /// <summary>Null if all affinities are met, or if the node is rejected only for an unparsable affinity.</summary>
    public Affinity? UnmetAffinity(Candidate candidate) => _affinities.FirstUnmet(candidate);

    public bool MeetsDependencies(Candidate candidate) => _dependencies.AreMet(candidate);

    /// <summary>Call only for a node with an unmet dependency.</summary>
    public Sources UnmetDependency(Candidate candidate) => _dependencies.FirstUnmet(candidate)!;

    /// <summary>Lower is better.</summary>
    public GroupRank RankOf(Candidate candidate)
    {
        var (rank, failures) = (NodeRank.Of(Request, candidate), candidate.FailuresIn(_groupId));
        // It is a soft violation if the dependency's tasks on this node already have their even share of the group.
        var violations = rank.SoftViolations + _affinities.UnmetSoftCount(candidate)
            + (_dependencies.IsFull(candidate) ? 1 : 0);
        // The usage strategy spreads only tasks with dependencies, so that each dependency task gets an even share.
        var isUsageStrategy = Request.Estimate is not null;
        var spreads = isUsageStrategy ? !_dependencies.IsEmpty : Request.Strategy == SchedulingStrategy.Spread;
        var tasks = spreads ? _dependencies.Load(candidate, ActiveTasksOn(candidate)) : 0;
        var penalty = isUsageStrategy && !spreads ? ReplicasPenalty(candidate) : 0;
        return new GroupRank(
            Failures: failures >= FailureThreshold ? failures : 0,
            SoftViolations: violations,
            TasksOfService: tasks + (_databaseMembers?.GetValueOrDefault(candidate) ?? 0),
            CachedRank: rank with { SoftViolations = 0, LoadScore = rank.LoadScore + penalty });
    }

    /// <summary>Converts the cached pool rank of a node that is not in <see cref="GroupRanked"/>.</summary>
    public GroupRank RankOfCacheRanked(NodeRank rank) =>
        new(0, rank.SoftViolations + _affinities.UnmetSoftCountWithoutMatch, 0, rank with { SoftViolations = 0 });

    private long ReplicasPenalty(Candidate candidate) =>
        AllReplicasPenalty * ActiveTasksOn(candidate) / Math.Max(1, Request.Replicas - 1);

    private void AddToAffinities(Candidate candidate)
    {
        foreach (var node in _affinities.Place(candidate))
            MarkRanked(_table[node]);
    }

    private void Occupy(Candidate candidate, TaskAllocation? allocation)
    {
        candidate.Allocated = candidate.Allocated.With(Request.Spec, allocation, +1);
        if (_table.Loads.IsActive)
            _table.Loads.Add(candidate, Request);
        MarkRanked(candidate).AddTasks(1);
    }

    private Candidate[] Candidates(List<int> nodes) => nodes.Count == 0 ? [] : [.. nodes.Select(node => _table[node])];

    private Candidate MarkRanked(Candidate candidate)
    {
        if (candidate.UseCountersFor(_groupId))
            _groupRanked.Add(candidate);
        return candidate;
    }
}
