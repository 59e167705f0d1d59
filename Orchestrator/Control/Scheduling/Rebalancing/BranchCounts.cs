namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <summary>Counts a service's tasks per topology domain (branch), except those that are being replaced.</summary>
internal sealed class BranchCounts
{
    private readonly NodePool _pool;
    private readonly Dictionary<PlacementBranch, int> _tasks = [];

    public BranchCounts(GroupNodes group, NodePool pool)
    {
        _pool = pool;
        if (group.Request.SpreadKeys.IsEmpty)
            return;
        foreach (var candidate in group.GroupRanked)
            foreach (var branch in Path(candidate))
                _tasks[branch] = _tasks.GetValueOrDefault(branch) + group.StayingOn(candidate);
    }

    /// <summary>The counts of the node's branches, outermost first.</summary>
    public ImmutableArray<int> Of(Candidate candidate) =>
        [.. Path(candidate).Select(branch => _tasks.GetValueOrDefault(branch))];

    /// <summary>The first level at which the nodes' branches differ; the number of levels if none does.</summary>
    public int FirstDifferentLevel(Candidate first, Candidate other) =>
        Path(first).Zip(Path(other)).TakeWhile(pair => pair.First == pair.Second).Count();

    private IEnumerable<PlacementBranch> Path(Candidate candidate) => _pool.BranchesFromRootTo(candidate).Skip(1);
}
