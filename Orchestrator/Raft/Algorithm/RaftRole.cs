namespace Orchestrator.Raft.Algorithm;

public enum RaftRole
{
    /// <summary>Replicates the leader's log, or waits for a leader. Learners always have this role.</summary>
    Follower,

    /// <summary>Runs a pre-vote, without incrementing its term.</summary>
    PreCandidate,

    Candidate,
    Leader,
}
