namespace Orchestrator.Control.Scheduling;

/// <summary>
/// Caches the ranked eligible nodes (a <see cref="NodeRanking"/>) for each set of task requirements, until a node is added
/// or removed. A pool stays current by replaying the table's journal, which lists the nodes that have changed.
/// </summary>
internal sealed class RankingCache(CandidateTable table)
{
    /// <summary>Limits memory across all pools, at about 60 bytes per node.</summary>
    private const int MaxNodes = 1_000_000;

    private const int MinRankings = 4;

    private readonly Dictionary<RankingKey, NodeRanking> _rankings = [];

    /// <summary>Beyond this, rebuilding a pool is cheaper than replaying the journal.</summary>
    private int MaxChanges => (4 * table.Count) + 1024;

    public CandidateTable Table => table;

    public NodeRanking For(TaskGroupContext group)
    {
        var key = group.Request.PoolKey;
        if (_rankings.TryGetValue(key, out var ranking))
            return ranking;
        if (_rankings.Count >= Math.Max(MinRankings, MaxNodes / Math.Max(1, table.Count)))
            _rankings.Clear();
        ranking = new NodeRanking(group, table);
        _rankings.Add(key, ranking);
        return ranking;
    }

    public void Trim()
    {
        if (table.ChangeLog.Count <= MaxChanges)
            return;
        table.ChangeLog.Clear();
        _rankings.Clear();
    }
}
