using Orchestrator.Control.Scheduling.Affinities;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;
using Orchestrator.Core.Scheduling;

namespace Orchestrator.Control.Scheduling;

/// <summary>The per-node scheduling state of a group of identical pending tasks: the service's task and failure counts,
/// its affinities, and its dependencies (tasks whose network or volumes it shares).</summary>
/// <remarks>A node with such state is "group-ranked": <see cref="RankOf"/> ranks it for this group. All other nodes are
/// "cache-ranked": the scheduler reuses their rank from its <see cref="NodeRanking"/> cache.</remarks>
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

    public TaskGroupContext(
        SchedulingRequest request, CandidateTable table, Colocation colocation, CycleNetworks networks)
    {
        (Request, _table, _groupId, Networks) = (request, table, table.NextGroupId(), networks);
        if (request.Strategy == SchedulingStrategy.Usage)
        {
            table.Loads.Activate(colocation.Placed); // includes the tasks that this scheduling cycle has placed
            request.Estimate = table.Loads.EstimateOf(request);
        }
        (_affinities, _dependencies) = (colocation.AffinitiesOf(request), colocation.DependenciesOf(request));
        if (_affinities != GroupAffinities.None)
            foreach (var node in _affinities.NodesWithOwnRank())
                MarkGroupRanked(table[node]);
        foreach (var node in _dependencies.NodesOfFirst()) // only nodes that run the first dependency are eligible
            MarkGroupRanked(table[node]);
        foreach (var node in colocation.NodesOfDatabasePeers(request))
        {
            _databaseMembers ??= [];
            _databaseMembers[MarkGroupRanked(node)] = _databaseMembers.GetValueOrDefault(node) + 1;
        }
    }

    public SchedulingRequest Request { get; }

    public CycleNetworks Networks { get; }

    /// <summary>The nodes with the local data of the task being placed. Replicas may have different volumes.</summary>
    public DataLocation Locality { get; set; } = DataLocation.Anywhere;

    /// <summary>Lets replacements tolerate memory or disk pressure. Null tolerates none.</summary>
    public PressureToleration? Pressure { get; set; }

    /// <summary>The group's unique ID within the candidate table, from 1.</summary>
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
        if (failures.IsEmpty)
            return this;
        foreach (var task in failures.Values)
            if (task.Revision == Request.Revision && now - task.Status.Timestamp < FailureWindow
                && task.NodeId is { } nodeId && _table.Find(nodeId.Value) is { } candidate)
                MarkGroupRanked(candidate).AddFailure();
        return this;
    }

    /// <summary>Counts tasks of the service that hold resources on the node.</summary>
    public void AddTasks(string node, int count)
    {
        if (_table.Find(node) is { } candidate)
            MarkGroupRanked(candidate).AddTasks(count);
    }

    /// <summary>Records a task that is being replaced. It counts for per-node limits, but not for spreading.</summary>
    public void AddTerminating(string node)
    {
        if (_table.Find(node) is { } candidate)
            MarkGroupRanked(candidate).AddTerminating();
    }

    /// <summary>Counts one more task of the group on the node, like kube-scheduler's "assume" step.</summary>
    /// <returns>the other nodes whose rank this placement has changed</returns>
    public IReadOnlyList<Candidate> Place(Candidate candidate)
    {
        // Skip one host port per earlier failure, because a port that another process has bound would fail every time.
        LastAllocation = NodeAllocator.Choose(this, candidate.Node, candidate.Allocated, candidate.FailuresIn(_groupId),
            _dependencies.Choose(candidate));
        Allocate(candidate, LastAllocation);
        var violationsBefore = _affinities.UnmetSoftCountWithoutMatch;
        var changed = _affinities.Place(candidate);
        foreach (var node in changed)
            MarkGroupRanked(_table[node]);
        // If a soft affinity just got its first match, all nodes without a match now violate it and rank lower.
        if (violationsBefore != _affinities.UnmetSoftCountWithoutMatch)
            return _groupRanked;
        return changed.Count == 0 ? [] : changed.Select(node => _table[node]).ToArray();
    }

    /// <summary>Reserves capacity for a task that must wait for others to stop, like a nominated node.</summary>
    /// <param name="left">the resources that remain allocated on the node after those tasks have stopped</param>
    public void Reserve(Candidate candidate, NodeAllocation left)
    {
        var allocation = NodeAllocator.Choose(this, candidate.Node, left, skipped: 0, _dependencies.Choose(candidate));
        Allocate(candidate, allocation);
        AddToAffinities(candidate);
    }

    /// <summary>Counts an earlier <see cref="Reserve"/>, whose resources are already allocated on the node.</summary>
    public void AddReservation(Candidate candidate)
    {
        MarkGroupRanked(candidate).AddTasks(1);
        AddToAffinities(candidate);
    }

    public int TasksOn(Candidate candidate) => candidate.TasksIn(_groupId);

    public int ActiveTasksOn(Candidate candidate) => candidate.ActiveTasksIn(_groupId);

    public bool IsGroupRanked(Candidate candidate) => candidate.HasCountersFor(_groupId);

    /// <summary>Only <see cref="GroupRanked"/> nodes can satisfy the affinities or dependencies.</summary>
    public bool RequiresMatch => _affinities.RequiresMatch || !_dependencies.IsEmpty;

    public bool MeetsAffinities(Candidate candidate) => _affinities.AreMet(candidate);

    /// <summary>Null if all affinities are met, or if the node is rejected only for an unparsable affinity.</summary>
    public Affinity? UnmetAffinity(Candidate candidate) => _affinities.FirstUnmet(candidate);

    public bool MeetsDependencies(Candidate candidate) => _dependencies.AreMet(candidate);

    /// <summary>The first unmet dependency, and its service's tasks. Call only for a node that has one.</summary>
    public Sources UnmetDependency(Candidate candidate) => _dependencies.FirstUnmet(candidate)!;

    /// <summary>Compares failures, then soft violations, then the service's tasks, then load. Lower wins.</summary>
    public GroupRank RankOf(Candidate candidate)
    {
        var (rank, failures) = (NodeRank.Of(Request, candidate), candidate.FailuresIn(_groupId));
        // Dependents should be spread evenly over a dependency's tasks. Exceeding that share is a soft violation.
        var exceedsEvenShare = _dependencies.IsFull(candidate);
        var violations = rank.SoftViolations + _affinities.UnmetSoftCount(candidate) + (exceedsEvenShare ? 1 : 0);
        // The usage strategy spreads by task count only if there are dependencies. Otherwise it adds a load penalty.
        var isUsageStrategy = Request.Estimate is not null; // only that strategy estimates a task's usage
        var spreadsByCount = isUsageStrategy ? !_dependencies.IsEmpty : Request.Strategy == SchedulingStrategy.Spread;
        // With dependencies, Load divides the node's task count by the number of tasks there that they can attach to.
        var tasks = spreadsByCount ? _dependencies.Load(candidate, ActiveTasksOn(candidate)) : 0;
        var penalty = isUsageStrategy && !spreadsByCount ? ReplicasPenalty(candidate) : 0;
        return new GroupRank(
            Failures: failures >= FailureThreshold ? failures : 0,
            SoftViolations: violations,
            TasksOfService: tasks + (_databaseMembers?.GetValueOrDefault(candidate) ?? 0),
            CachedRank: rank with { SoftViolations = 0, LoadScore = rank.LoadScore + penalty });
    }

    /// <summary>Makes the rank of a cache-ranked node comparable with <see cref="RankOf"/>.</summary>
    public GroupRank RankOfCacheRanked(NodeRank rank) =>
        new(0, rank.SoftViolations + _affinities.UnmetSoftCountWithoutMatch, 0, rank with { SoftViolations = 0 });

    private long ReplicasPenalty(Candidate candidate) =>
        AllReplicasPenalty * ActiveTasksOn(candidate) / Math.Max(1, Request.Replicas - 1);

    private void AddToAffinities(Candidate candidate)
    {
        foreach (var node in _affinities.Place(candidate))
            MarkGroupRanked(_table[node]);
    }

    private void Allocate(Candidate candidate, TaskAllocation? allocation)
    {
        candidate.Allocated = candidate.Allocated.With(Request.Spec, allocation, +1);
        if (_table.Loads.IsActive)
            _table.Loads.Add(candidate, Request);
        MarkGroupRanked(candidate).AddTasks(1);
    }

    /// <summary>On the first call for a node, resets its task and failure counters for this group.</summary>
    private Candidate MarkGroupRanked(Candidate candidate)
    {
        if (candidate.UseCountersFor(_groupId))
            _groupRanked.Add(candidate);
        return candidate;
    }
}
