namespace Orchestrator.Control.Scheduling;

/// <summary>
/// Caches the ranked eligible nodes (a <see cref="NodePool"/>) for each set of task requirements, until a node is added
/// or removed. A pool stays current by replaying the table's journal, which lists the nodes that have changed.
/// </summary>
internal sealed class NodePools(CandidateTable table)
{
    /// <summary>Limits memory across all pools, at about 60 bytes per node.</summary>
    private const int MaxNodes = 1_000_000;

    private const int MinPools = 4;

    private readonly Dictionary<PoolKey, NodePool> _pools = [];

    /// <summary>Beyond this, rebuilding a pool is cheaper than replaying the journal.</summary>
    private int MaxChanges => (4 * table.Count) + 1024;

    public CandidateTable Table => table;

    public NodePool For(GroupNodes group)
    {
        var key = group.Request.PoolKey;
        if (_pools.TryGetValue(key, out var pool))
            return pool;
        if (_pools.Count >= Math.Max(MinPools, MaxNodes / Math.Max(1, table.Count)))
            _pools.Clear();
        pool = new NodePool(group, table);
        _pools.Add(key, pool);
        return pool;
    }

    public void Trim()
    {
        if (table.Journal.Count <= MaxChanges)
            return;
        table.Journal.Clear();
        _pools.Clear();
    }
}
