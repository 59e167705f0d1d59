using Orchestrator.Control.Scheduling.Affinities;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Scheduling;

/// <summary>What the filters and the ranking know about one group of identical pending tasks: its requirements, its
/// service's tasks and failures on each node, its affinities, and its dependencies. A dependency is a service whose
/// tasks (the sources) share their network or volumes with the group's tasks.</summary>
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
            foreach (var node in Affinities.NodesWithOwnRank())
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
                MarkGroupRanked(candidate).Failures++;
        return this;
    }

    /// <summary>Counts tasks of the service that hold resources on the node.</summary>
    public void AddTasks(Candidate candidate, int count) => MarkGroupRanked(candidate).Tasks += count;

    /// <summary>Records a task that is being replaced. It counts for per-node limits, but not for spreading.</summary>
    public void AddTerminating(Candidate candidate) => MarkGroupRanked(candidate).Terminating++;

    public int TasksOn(Candidate candidate) => CountersOn(candidate).Tasks;

    public int ActiveTasksOn(Candidate candidate) => TasksOn(candidate) - CountersOn(candidate).Terminating;

    public bool IsGroupRanked(Candidate candidate) => candidate.Counters.GroupId == Id;

    /// <summary>Allocates one task's resources on the node, like kube-scheduler's "assume" step.</summary>
    /// <returns>the other nodes whose rank this placement has changed</returns>
    public IReadOnlyList<Candidate> Place(Candidate candidate)
    {
        // Skip one host port per earlier failure, because a port that another process has bound would fail every time.
        LastAllocation = Allocate(candidate, candidate.Allocated, skippedPorts: CountersOn(candidate).Failures);
        var violationsBefore = Affinities.DefaultSoftViolations;
        var changed = AddToAffinities(candidate);
        // If a soft affinity just got its first match, all nodes without a match now violate it and rank lower.
        if (violationsBefore != Affinities.DefaultSoftViolations)
            return _groupRanked;
        return changed.Count == 0 ? [] : changed.Select(node => _table[node]).ToArray();
    }

    /// <summary>Like <see cref="Place"/>, but for a task that stays pending until others have stopped.</summary>
    /// <param name="allocatedAfterStops">the resources that will remain allocated on the node then</param>
    public void Reserve(Candidate candidate, NodeAllocation allocatedAfterStops)
    {
        Allocate(candidate, allocatedAfterStops, skippedPorts: 0);
        AddToAffinities(candidate);
    }

    /// <summary>Counts a task whose resources are already reserved on the node. Allocates nothing.</summary>
    public void CountReservedTask(Candidate candidate)
    {
        AddTasks(candidate, 1);
        AddToAffinities(candidate);
    }

    public GroupRank RankOf(Candidate candidate)
    {
        var (rank, failures) = (NodeRank.Of(Request, candidate), CountersOn(candidate).Failures);
        // The tasks should be spread evenly over their sources. Exceeding that share counts as a soft violation.
        var unevenSharing = Dependencies.HasOnlyFullSources(candidate) ? 1 : 0;
        return new GroupRank(
            Failures: failures >= FailureThreshold ? failures : 0,
            SoftViolations: rank.SoftViolations + Affinities.UnmetSoftCount(candidate) + unevenSharing,
            TasksOfService: TasksToSpread(candidate) + (_databaseMembers?.GetValueOrDefault(candidate) ?? 0),
            CachedRank: rank with { SoftViolations = 0, LoadScore = rank.LoadScore + ReplicasPenalty(candidate) });
    }

    /// <summary>Makes the cached rank of any other node comparable with <see cref="RankOf"/>.</summary>
    public GroupRank ToGroupRank(NodeRank cached) =>
        new(0, cached.SoftViolations + Affinities.DefaultSoftViolations, 0, cached with { SoftViolations = 0 });

    /// <summary>The spread strategy spreads by task count. So does the usage strategy if there are dependencies;
    /// otherwise it uses <see cref="ReplicasPenalty"/>.</summary>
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

    /// <returns>the node's counters for this group, which start at zero</returns>
    private ref GroupCounters MarkGroupRanked(Candidate candidate)
    {
        if (!IsGroupRanked(candidate))
        {
            candidate.Counters = new(Id);
            _groupRanked.Add(candidate);
        }
        return ref candidate.Counters;
    }
}
