using Orchestrator.Control.Networks;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Scheduling;

/// <summary>The scheduler's node cache, sorted by ID. It logs changes, so only changed nodes are reranked.</summary>
/// <remarks>
/// State snapshots share unchanged objects, so reference equality detects changes. Each <see cref="NodeRanking"/> reads
/// the <see cref="ChangeLog"/> from its own position, so an unused ranking costs nothing. Adding or removing a node
/// shifts the indexes and requires a new table. <see cref="NodeAllocation"/> holds reservations, like Kubernetes'
/// requests; <see cref="UsageSnapshot"/> and <see cref="Loads"/> hold measured consumption.
/// </remarks>
internal sealed class CandidateTable
{
    private readonly Dictionary<string, Candidate> _byId;
    private readonly double _overcommit;

    /// <summary>A static filter reads this, and it can change through other nodes.</summary>
    private readonly NodeId[] _cutOff;

    private long _lastGroupId;

    public CandidateTable(StateSnapshot state, UsageSnapshot? usage = null)
    {
        _overcommit = state.Overcommit;
        _cutOff = CutOffIn(state);
        All = [.. state.Nodes.Values.Select(
            (node, at) => new Candidate(at, node, state.AllocatedOn(node.Id), _overcommit))];
        _byId = All.ToDictionary(candidate => candidate.Node.Key, StringComparer.Ordinal);
        Loads = new NodeLoads(this);
        Loads.BeginCycle(state, usage);
    }

    public NodeLoads Loads { get; }

    public Candidate[] All { get; }

    public int Count => All.Length;

    /// <summary>The indexes of changed nodes: <c>i</c> if reservations changed, <c>~i</c> if the node did.</summary>
    public List<int> ChangeLog { get; } = [];

    public Candidate this[int index] => All[index];

    public Candidate? Find(string node) => _byId.GetValueOrDefault(node);

    public Candidate? Find(NodeId? node) => node is { } id ? Find(id.Value) : null;

    /// <summary>Changes a node's reservations, and logs the change for the rankings.</summary>
    public void SetAllocated(Candidate candidate, NodeAllocation allocated)
    {
        candidate.Allocated = allocated;
        ChangeLog.Add(candidate.Index);
    }

    /// <summary>A unique number for a group of identical tasks, which tags its counters in each candidate.</summary>
    public long NextGroupId() => ++_lastGroupId;

    /// <returns>false if the set of nodes, the overcommit or the nodes that are cut off changed; the table must then be
    /// rebuilt</returns>
    public bool TryUpdate(StateSnapshot state, UsageSnapshot? usage = null)
    {
        if (state.Nodes.Count != Count || state.Overcommit != _overcommit || !CutOffIn(state).SequenceEqual(_cutOff))
            return false;
        Loads.BeginCycle(state, usage);
        // Both maps are sorted by node ID, so one merge pass pairs them, without a lookup per node.
        using var allocations = state.AllocatedByNode.GetEnumerator();
        var hasAllocation = allocations.MoveNext();
        var at = 0;
        foreach (var node in state.Nodes.Values)
        {
            while (hasAllocation && string.CompareOrdinal(allocations.Current.Key, node.Key) < 0)
                hasAllocation = allocations.MoveNext();
            var isMatch = hasAllocation && allocations.Current.Key == node.Key;
            if (!TryUpdate(All[at++], node, isMatch ? allocations.Current.Value : NodeAllocation.None))
                return false;
        }
        return true;
    }

    private static NodeId[] CutOffIn(StateSnapshot state) =>
        [.. PlainOverlay.CutOffNodes(state).Select(node => node.Id)];

    private bool TryUpdate(Candidate candidate, Node node, NodeAllocation allocated)
    {
        var at = candidate.Index;
        if (!ReferenceEquals(candidate.Node, node))
        {
            if (candidate.Node.Id != node.Id)
                return false;
            _byId[node.Key] = All[at] = new Candidate(at, node, allocated, _overcommit);
            ChangeLog.Add(~at);
        }
        else if (!ReferenceEquals(candidate.Allocated, allocated))
            SetAllocated(candidate, allocated);
        return true;
    }
}
