using Orchestrator.Control.Scheduling.Affinities;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Scheduling.Sharing;

namespace Orchestrator.Control.Scheduling;

/// <summary>What the filters and the ranking know about one group of identical pending tasks: its requirements, its
/// service's tasks and failures on each node, its affinities, and its dependencies. A dependency is a service whose
/// network or volumes the group's tasks use.</summary>
/// <remarks>Most nodes have nothing that is specific to the group, so their cached <see cref="NodeRank"/> applies. The
/// others are "group-ranked", and need <see cref="RankOf"/>. Their counters are stored on the node, in
/// <see cref="Candidate.Counters"/>, so a later group overwrites them: use one context at a time.</remarks>
internal sealed class TaskGroupContext
{
    /// <summary>With this many failures within <see cref="FailureWindow"/>, a node ranks last.</summary>
    public const int FailureThreshold = 3;

    /// <summary>The usage strategy adds this load to a node that runs all other replicas, and proportionally less for
    /// fewer replicas. Otherwise an idle node would get every replica and become a single point of failure.</summary>
    private const long AllReplicasPenalty = 75 * NodeLoad.OnePercent;

    public static readonly TimeSpan FailureWindow = TimeSpan.FromMinutes(5);

    private readonly CandidateTable _table;
    private readonly List<Candidate> _groupRanked = [];

    /// <summary>Per node, the number of other members of the service's database cluster. Null without any.</summary>
    private readonly Dictionary<Candidate, int>? _databaseMembers;

    public TaskGroupContext(
        SchedulingRequest request, CandidateTable table, Colocation colocation, CycleNetworks networks)
    {
        (Request, _table, Id, Networks) = (request, table, table.NextGroupId(), networks);
        if (request.RanksByLoad) // only this strategy needs the nodes' loads, so they are computed on demand
        {
            table.Loads.Activate(colocation.Placed);
            request.Estimate = table.Loads.EstimateOf(request);
        }
        (Affinities, Dependencies) = (colocation.AffinitiesOf(request), colocation.DependenciesOf(request));
        if (Affinities != GroupAffinities.None)
            foreach (var node in Affinities.NodesWithOwnRank()) // usually the nodes that an affinity matches
                MarkGroupRanked(table[node]);
        foreach (var node in Dependencies.PossibleNodes())
            MarkGroupRanked(table[node]);
        foreach (var node in colocation.NodesOfDatabasePeers(request))
        {
            MarkGroupRanked(node);
            _databaseMembers ??= [];
            _databaseMembers.Entry(node)++;
        }
    }

    /// <summary>Unique within the candidate table, from 1.</summary>
    public long Id { get; }

    public SchedulingRequest Request { get; }

    /// <summary>The free addresses and the cluster-wide ports, as of this scheduling cycle.</summary>
    public CycleNetworks Networks { get; }

    public GroupAffinities Affinities { get; }

    public GroupDependencies Dependencies { get; }

    /// <summary>The nodes with the local data of the task being placed. Replicas may have different volumes.</summary>
    public DataLocation Locality { get; set; } = DataLocation.Anywhere;

    /// <summary>Lets replacements tolerate memory or disk pressure. Null tolerates none.</summary>
    public PressureToleration? Pressure { get; set; }

    public IReadOnlyList<Candidate> GroupRanked => _groupRanked;

    /// <summary>Only <see cref="GroupRanked"/> nodes can satisfy the affinities or dependencies.</summary>
    public bool RequiresMatch => Affinities.RequiresMatch || !Dependencies.IsEmpty;

    /// <summary>The node resources, such as host ports, that the last <see cref="Place"/> has allocated.</summary>
    public TaskAllocation? LastAllocation { get; private set; }

    /// <summary>Counts the service's stored tasks and recent failures on each node.</summary>
    public TaskGroupContext LoadFromState(StateSnapshot state, DateTimeOffset now)
    {
        Pressure = new PressureToleration(state, _table);
        foreach (var (node, count) in state.TaskCountsByNode(Request.Service))
            if (_table.Find(node) is { } candidate)
                AddTasks(candidate, count);
        var failures = state.FailuresOf(Request.Service);
        if (failures.IsEmpty)
            return this;
        foreach (var task in failures.Values)
            if (task.Revision == Request.Revision && now - task.Status.Timestamp < FailureWindow
                && _table.Find(task.NodeId) is { } candidate)
                MarkGroupRanked(candidate).Counters.Failures++;
        return this;
    }

    /// <summary>Counts tasks of the service that hold resources on the node.</summary>
    public void AddTasks(Candidate candidate, int count) => MarkGroupRanked(candidate).Counters.Tasks += count;

    /// <summary>Records a task that is being replaced. It counts for per-node limits, but not for spreading.</summary>
    public void AddTerminating(Candidate candidate) => MarkGroupRanked(candidate).Counters.Terminating++;

    public int TasksOn(Candidate candidate) => CountersOn(candidate).Tasks;

    public int ActiveTasksOn(Candidate candidate) => TasksOn(candidate) - CountersOn(candidate).Terminating;

    public bool IsGroupRanked(Candidate candidate) => candidate.Counters.GroupId == Id;

    /// <summary>Allocates one task's resources on the node, like kube-scheduler's "assume" step.</summary>
    /// <returns>the other nodes whose rank this placement has changed</returns>
    public IReadOnlyList<Candidate> Place(Candidate candidate)
    {
        // Skip one host port per earlier failure, because a port that another process has bound would fail every time.
        LastAllocation = Allocate(candidate, candidate.Allocated, skippedPorts: CountersOn(candidate).Failures);
        var violationsBefore = Affinities.ViolationsWithoutMatch;
        var changed = AddToAffinities(candidate);
        // If a soft affinity just got its first match, all nodes without a match now violate it and rank lower.
        if (violationsBefore != Affinities.ViolationsWithoutMatch)
            return _groupRanked;
        return changed.Count == 0 ? [] : changed.Select(node => _table[node]).ToArray();
    }

    /// <summary>Allocates resources for a task that stays pending until the tasks that it preempts stop.</summary>
    /// <param name="allocatedAfterStops">the resources that remain allocated on the node after those stops</param>
    public void Reserve(Candidate candidate, NodeAllocation allocatedAfterStops)
    {
        Allocate(candidate, allocatedAfterStops, skippedPorts: 0);
        AddToAffinities(candidate);
    }

    /// <summary>Counts a task whose resources were reserved before this context existed. Allocates nothing.</summary>
    public void CountReservedTask(Candidate candidate)
    {
        AddTasks(candidate, 1);
        AddToAffinities(candidate);
    }

    /// <summary>Adds the group's criteria to the node's cached rank. Soft violations take precedence over the service's
    /// task count, so they move from the cached rank, which is compared last, into the group rank.</summary>
    public GroupRank RankOf(Candidate candidate)
    {
        var (rank, failures) = (NodeRank.Of(Request, candidate), CountersOn(candidate).Failures);
        // Each task of a dependency should serve equally many of the group's tasks. More counts as a soft violation.
        var unevenSharing = Dependencies.WouldExceedEvenShare(candidate) ? 1 : 0;
        return new GroupRank(
            Failures: failures >= FailureThreshold ? failures : 0,
            SoftViolations: rank.SoftViolations + Affinities.UnmetSoftCount(candidate) + unevenSharing,
            TasksOfService: TasksToSpread(candidate) + (_databaseMembers?.GetValueOrDefault(candidate) ?? 0),
            CachedRank: rank with { SoftViolations = 0, LoadScore = rank.LoadScore + ReplicasPenalty(candidate) });
    }

    /// <summary>The result of <see cref="RankOf"/> for a node that is not group-ranked. Such a node has no task or
    /// failure of the service. No affinity matches it, so it violates each soft affinity that needs a match.</summary>
    public GroupRank ToGroupRank(NodeRank cached) => new(
        Failures: 0, SoftViolations: cached.SoftViolations + Affinities.ViolationsWithoutMatch, TasksOfService: 0,
        CachedRank: cached with { SoftViolations = 0 });

    /// <summary>The task count by which nodes are compared. With dependencies, it is divided by the number of their
    /// tasks on the node. Without dependencies, the usage strategy uses <see cref="ReplicasPenalty"/>.</summary>
    private int TasksToSpread(Candidate candidate)
    {
        var spreadsByCount =
            Request.Strategy == SchedulingStrategy.Spread || (Request.RanksByLoad && !Dependencies.IsEmpty);
        return spreadsByCount ? Dependencies.TasksPerSource(candidate, ActiveTasksOn(candidate)) : 0;
    }

    private long ReplicasPenalty(Candidate candidate) => Request.RanksByLoad && Dependencies.IsEmpty
        ? AllReplicasPenalty * ActiveTasksOn(candidate) / Math.Max(1, Request.Replicas - 1)
        : 0;

    /// <returns>the indexes of the nodes whose rank has changed</returns>
    private List<int> AddToAffinities(Candidate candidate)
    {
        var changed = Affinities.Place(candidate);
        foreach (var node in changed)
            MarkGroupRanked(_table[node]);
        return changed;
    }

    /// <param name="taken">the allocation whose devices and host ports the task must not use</param>
    private TaskAllocation? Allocate(Candidate candidate, NodeAllocation taken, int skippedPorts)
    {
        var allocation =
            NodeAllocator.Choose(this, candidate.Node, taken, skippedPorts, Dependencies.Choose(candidate));
        _table.SetAllocated(candidate, candidate.Allocated.With(Request.Spec, allocation, +1));
        if (_table.Loads.IsActive)
            _table.Loads.Add(candidate, Request);
        AddTasks(candidate, 1);
        return allocation;
    }

    private GroupCounters CountersOn(Candidate candidate) => IsGroupRanked(candidate) ? candidate.Counters : default;

    /// <summary>On the first call for a node, replaces an earlier group's counters with zeros.</summary>
    private Candidate MarkGroupRanked(Candidate candidate)
    {
        if (!IsGroupRanked(candidate))
        {
            candidate.Counters = new(Id);
            _groupRanked.Add(candidate);
        }
        return candidate;
    }
}
