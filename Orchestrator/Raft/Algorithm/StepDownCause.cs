namespace Orchestrator.Raft.Algorithm;

/// <summary>Why a leadership has ended.</summary>
internal enum StepDownCause
{
    HigherTerm,
    NoQuorum,
    SlowDisk,
    UnreadableSnapshot,
    NoLongerVoter,
    LostData,
}
