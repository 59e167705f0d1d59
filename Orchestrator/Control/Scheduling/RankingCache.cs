namespace Orchestrator.Control.Scheduling;

/// <summary>
/// Caches the ranked eligible nodes (a <see cref="NodeRanking"/>) for each set of task requirements, until a node is
/// added or removed. A ranking stays current by replaying the table's change log.
/// </summary>
internal sealed class RankingCache(CandidateTable table)
{
    /// <summary>Limits memory across all rankings, at about 60 bytes per node.</summary>
    private const int MaxNodes = 1_000_000;

    private const int MinRankings = 4;

    private readonly Dictionary<RankingKey, NodeRanking> _rankings = [];

    /// <summary>Beyond this, rebuilding a ranking is cheaper than replaying the change log.</summary>
    private int MaxChanges => (4 * table.Count) + 1024;

    public CandidateTable Table => table;

    public NodeRanking For(TaskGroupContext group)
    {
        var key = group.Request.RankingKey;
        if (_rankings.TryGetValue(key, out var ranking))
            return ranking;
        if (_rankings.Count >= Math.Max(MinRankings, MaxNodes / Math.Max(1, table.Count)))
            _rankings.Clear();
        return _rankings[key] = new NodeRanking(group, table);
    }

    public void Trim()
    {
        if (table.ChangeLog.Count <= MaxChanges)
            return;
        table.ChangeLog.Clear();
        _rankings.Clear();
    }
}
