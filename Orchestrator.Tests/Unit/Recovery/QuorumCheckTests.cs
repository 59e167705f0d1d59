using Orchestrator.Control.Store;
using Orchestrator.Executable.Recovery;
using Orchestrator.Manager.Api;

namespace Orchestrator.Tests.Unit.Recovery;

internal sealed class QuorumCheckTests
{
    [TestCase("m2", true, ExpectedResult = true)]
    [TestCase("m2", false, ExpectedResult = false)]
    [TestCase("m1", true, ExpectedResult = false)]
    public Task<bool> A_manager_that_sees_itself_as_a_learner_asks_the_leader(string self, bool confirms)
    {
        var group = new FakeGroup { Status = FakeGroup.Of("m1", FakeGroup.Member("m1"), FakeGroup.Member("m2", votes: false)) };
        var store = new StateStore();
        var proposer = new StoreProposer(store)
        {
            Barrier = _ => confirms ? Task.CompletedTask : throw new ProposalException(ProposalFailure.NoLeader, "no leader"),
        };
        var manager = new ManagerContext(store, proposer, group, new FakeLogs(), TimeProvider.System, IdSource.Secure)
        {
            Stats = null!, Streams = null!,
        };
        return QuorumCheck.HasQuorumWithOthersAsync(manager, new NodeId(self), default);
    }
}
