using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>Where in the log each term began.</summary>
internal sealed class Terms
{
    private readonly Dictionary<ulong, ulong> _firstIndex = [];

    /// <summary>Called when an entry is seen for the first time.</summary>
    public void Appended(LogPosition position) => _firstIndex.TryAdd(position.Term, position.Index);

    /// <summary>The index of the term's first entry; the maximum value if none was seen.</summary>
    public ulong FirstIndex(ulong term) => _firstIndex.GetValueOrDefault(term, ulong.MaxValue);
}
