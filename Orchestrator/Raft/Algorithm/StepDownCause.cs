namespace Orchestrator.Raft.Algorithm;

internal enum StepDownCause
{
    HigherTerm,
    NoQuorum,
    SlowDisk,
    StalledCommit,
    UnreadableSnapshot,
    NoLongerVoter,
    LostData,
}
