namespace Orchestrator.Raft.Algorithm;

internal enum StepDownCause
{
    HigherTerm,
    NoQuorum,
    SlowDisk,
    UnreadableSnapshot,
    NoLongerVoter,
    LostData,
}
