namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>
/// Seeds that exposed bugs in the Raft core. A change to the simulation changes what a seed produces, so the bugs are
/// also kept as patches in <c>Testdata/mutations</c>. <c>scripts/simulation/mutations.sh</c> checks that the
/// simulation still detects them.
/// </summary>
public sealed class RegressionSeedTests
{
    // A leader appended its own demotion and crashed before replicating it. No other member could win an election,
    // and the old leader would not campaign (last-to-know-cannot-stand).
    [TestCase(7, 3)]
    // Entries lost in transit to a member were compacted, and heartbeats that did not match its log were accepted
    // forever (compacted-while-replicating).
    [TestCase(9, 5)]
    // The same after a restart, when the member knows only an older committed membership that does not include it.
    [TestCase(604, 5)]
    public void A_seed_that_once_found_a_Raft_bug_passes(int seed, int size) => RequireNoFailure(seed, size);

    // A disk was destroyed while a leader held a demotion only in memory, neither flushed nor sent. The new voter set
    // had no quorum left.
    [TestCase(10688, 5)]
    // A paused member followed a stale leader and truncated an entry that was committed in a later term.
    [TestCase(15775, 5)]
    // The only voter committed an entry and added a second voter in memory before the commit was observed.
    [TestCase(92328, 5)]
    public void A_seed_that_once_gave_a_false_alarm_passes(int seed, int size) => RequireNoFailure(seed, size);

    private static void RequireNoFailure(int seed, int size)
    {
        var result = ConsensusSimulation.Run(seed, size);
        Assert.That(result.Failure, Is.Null, result.ToString());
    }
}
