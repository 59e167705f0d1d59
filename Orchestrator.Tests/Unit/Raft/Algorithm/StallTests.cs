using Orchestrator.Raft.Algorithm;
using Orchestrator.Tests.Support.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Raft.Algorithm;

/// <summary>Members that answer heartbeats but store nothing, and leaders that commit nothing.</summary>
public sealed class StallTests
{
    private const int StallTicks = 15 * CoreGroup.ElectionTicks;
    private const int CommitTimeout = 10 * CoreGroup.ElectionTicks;

    private static readonly MemberId Third = new(3);

    private CoreGroup _group = null!;

    private IEnumerable<bool> Verdicts => _group.Members.Select(member => member.Core.IsStalled(Third));

    private CoreMember Leader => _group.Members.Single(member => member.Core.Role == RaftRole.Leader);

    [SetUp]
    public void Elect()
    {
        _group = new CoreGroup(3);
        _group.Elect(1);
    }

    [Test]
    public void Every_member_learns_of_a_hung_disk_and_of_its_recovery()
    {
        HangThird();
        Assert.That(Verdicts, Has.All.True);
        Assert.That(Leader.State, Is.EqualTo(["a"]), "the quorum is unchanged");

        _group.Stalled.Clear();
        _group.TickAll(4);
        Assert.That(Verdicts, Has.All.False);
    }

    [Test]
    public void A_slow_disk_is_not_stalled_although_it_never_catches_up()
    {
        _group.Stalled.Add(3);
        for (var tick = 1; tick < 5 * StallTicks; tick++)
        {
            _group.Propose(1, "a");
            _group.TickAll();
            if (tick % (StallTicks - 5) == 0)
                _group.Flush(3);
            Assert.That(Verdicts, Has.All.False, $"at tick {tick}");
        }
    }

    [Test]
    public void A_member_that_receives_a_snapshot_slowly_is_not_stalled()
    {
        _group.Isolate(3);
        _group.Propose(1, new string('a', 80));
        _group.TickAll(2 * CoreGroup.ElectionTicks);
        _group[1].TakeSnapshot(_group[1].Core.AppliedIndex + 1);
        _group.Heal();
        _group.Stalled.Add(3);
        for (var chunk = 0; chunk < 8; chunk++)
        {
            _group.TickAll(StallTicks / 2);
            Assert.That(_group[3].Pending?.Chunk, Is.Not.Null);
            Assert.That(Verdicts, Has.All.False, $"at chunk {chunk}");
            _group.Flush(3);
        }
    }

    [Test]
    public void A_member_with_nothing_to_store_is_not_stalled()
    {
        _group.TickAll(2 * StallTicks);
        Assert.That(Verdicts, Has.All.False);
    }

    [Test]
    public void A_stalled_member_gets_no_leadership_and_stays_stalled_under_the_next_leader()
    {
        HangThird();
        Assert.That(_group[1].Core.TransferLeadership(Third), Is.EqualTo(ProposeResult.NotAllowed));
        _group.Do(1, core => core.TransferLeadership(MemberId.None));
        _group.TickAll(4);

        Assert.That(Leader.Id, Is.EqualTo(2));
        Assert.That(Verdicts, Has.All.True);
    }

    [Test]
    public void A_stalled_learner_is_not_promoted()
    {
        var learner = new MemberId(4);
        _group.Join(4);
        _group.Change(1, members => members.Add(learner, "node-4", "host-4"));
        _group.TickAll(4);
        _group.Stalled.Add(4);
        HangThird();
        Assert.That(_group.Change(1, members => members.Promote(learner)), Is.EqualTo(ProposeResult.NotAllowed));
    }

    [Test]
    public void A_leader_whose_library_has_stopped_steps_down([Values] bool wasSent)
    {
        if (wasSent)
            _group.Propose(1, "a");
        _group[1].Library.FailedTerm = _group[1].Core.Term;
        _group.Propose(1, "b");
        _group.Settle();

        _group.TickAll(CommitTimeout - 1);
        Assert.That((Leader.Id, Leader.State.Count), Is.EqualTo((1UL, wasSent ? 1 : 0)), "only what the library has sent");
        _group.TickAll();
        Assert.That(_group[1].Core.LastStepDown, Is.EqualTo(StepDownCause.StalledCommit));

        _group.Propose(Leader.Id, "c");
        _group.Settle();
        Assert.That(Leader.State, Has.Member("c"));
    }

    [Test]
    public void A_leader_stays_while_no_quorum_can_store_its_entries()
    {
        _group.Stalled.Add(2);
        HangThird();
        _group.TickAll(2 * CommitTimeout);
        Assert.That((Leader.Id, Leader.Core.Term), Is.EqualTo((1UL, 1UL)));
    }

    private void HangThird()
    {
        _group.Stalled.Add(3);
        _group.Propose(1, "a");
        _group.TickAll(StallTicks + 4);
    }
}
