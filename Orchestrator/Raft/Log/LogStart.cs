using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>The starting point of log recovery.</summary>
/// <param name="Snapshot">default when there is none</param>
/// <param name="MustReach">acknowledged entries reach at least to this index</param>
internal readonly record struct LogStart(LogPosition Snapshot, ulong MustReach);
