using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft;

/// <summary>The cached results of one client's commands that it may still retry.</summary>
internal sealed class ClientSession(UInt128 client)
{
    private readonly Dictionary<ulong, Applied> _results = [];
    private readonly PriorityQueue<ulong, ulong> _sequences = new();

    public UInt128 Client { get; } = client;

    /// <summary>Log index of its last command.</summary>
    public ulong LastUsed { get; set; }

    /// <summary>The lowest sequence number whose result may still be cached.</summary>
    public ulong LowWatermark { get; private set; } = 1;

    public IEnumerable<KeyValuePair<ulong, Applied>> Results => _results.OrderBy(result => result.Key);

    public bool TryGet(ulong sequence, out Applied result) => _results.TryGetValue(sequence, out result);

    public void Add(ulong sequence, Applied result, int limit)
    {
        if (!_results.ContainsKey(sequence))
            _sequences.Enqueue(sequence, sequence);
        _results[sequence] = result;
        while (_results.Count > limit)
            DropBelow(_sequences.Peek() + 1);
    }

    public void DropBelow(ulong below)
    {
        LowWatermark = Math.Max(LowWatermark, below);
        while (_results.Count > 0 && _sequences.Peek() < LowWatermark)
            _results.Remove(_sequences.Dequeue());
    }
}
