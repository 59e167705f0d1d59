using Orchestrator.Raft.Algorithm;
using Orchestrator.Tests.Support.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Raft.Algorithm;

/// <summary>Silence from a member whose host is up, and slow disks.</summary>
public sealed class BusyMemberTests
{
    private const int Timeout = CoreGroup.ElectionTicks;

    private CoreGroup _group = null!;

    [SetUp]
    public void Elect()
    {
        _group = new CoreGroup(3);
        _group.Elect(1);
    }

    [Test]
    public void A_follower_waits_for_a_busy_leader_but_not_for_ever()
    {
        DelayOneHeartbeat();

        Assert.That(TicksUntilPreVote(isHostUp: _ => true), Is.InRange(4 * Timeout, 5 * Timeout));
    }

    [Test]
    public void A_leader_that_freezes_after_punctual_heartbeats_gets_no_grace()
    {
        _group.TickAll(5 * Timeout);

        Assert.That(TicksUntilPreVote(isHostUp: _ => true), Is.InRange(Timeout - 2, 2 * Timeout));
    }

    [Test]
    public void The_grace_period_shrinks_while_heartbeats_are_punctual()
    {
        DelayOneHeartbeat();
        _group.TickAll(3 * Timeout * 2 * Timeout);

        Assert.That(TicksUntilPreVote(isHostUp: _ => true), Is.InRange(Timeout - 2, 2 * Timeout));
    }

    [Test]
    public void A_follower_campaigns_on_time_if_the_host_does_not_acknowledge_its_probe()
    {
        DelayOneHeartbeat();

        var ticks = TicksUntilPreVote(isHostUp: _ => !_group.Wire.Exists(message => message is Message.ReadIndex));

        Assert.That(ticks, Is.InRange(Timeout, 2 * Timeout));
    }

    [Test]
    public void A_leader_that_has_stepped_down_gets_no_grace()
    {
        DelayOneHeartbeat();
        _group.Tick(1, Timeout);
        _group.Drop();

        var ticks = TicksUntilPreVote(_ => true, between: () => _group.Deliver(message => message is not Message.PreVote));

        Assert.That(ticks, Is.InRange(Timeout, 2 * Timeout));
    }

    [TestCase(true, 4 * Timeout)]
    [TestCase(false, Timeout)]
    public void A_leader_waits_longer_for_busy_followers(bool isHostUp, int expected)
    {
        var ticks = 0;
        for (; _group[1].Core.Role == RaftRole.Leader && ticks < 10 * Timeout; ticks++)
            _group.Do(1, core => core.Tick(_ => isHostUp));

        Assert.That((ticks, _group[1].Core.LastStepDown), Is.EqualTo((expected, StepDownCause.NoQuorum)));
    }

    [Test]
    public void A_leader_keeps_leading_while_all_disks_are_slow()
    {
        _group.Stalled.UnionWith([1, 2, 3]);
        _group.Propose(1, "slow");

        _group.TickAll(20 * Timeout);

        Assert.That(_group[1].Core.Role, Is.EqualTo(RaftRole.Leader));
    }

    [Test]
    public void A_leader_whose_disk_alone_is_stalled_transfers_the_leadership()
    {
        _group.Stalled.Add(1);
        _group.Propose(1, "slow");
        _group.Settle();

        _group.TickAll((4 * Timeout) - 1);
        Assert.That(_group[1].Core.Role, Is.EqualTo(RaftRole.Leader));
        _group.TickAll();

        Assert.That(_group[1].Core.LastStepDown, Is.EqualTo(StepDownCause.SlowDisk));
        Assert.That(_group.Members.Single(member => member.Core.Role == RaftRole.Leader).Id, Is.Not.EqualTo(1));
    }

    private void DelayOneHeartbeat()
    {
        _group.Tick(2, Timeout - 2);
        _group.Tick(1, 2);
        _group.Settle();
    }

    private int TicksUntilPreVote(Predicate<MemberId> isHostUp, Action? between = null)
    {
        var ticks = 0;
        for (; _group[2].Core.Role == RaftRole.Follower && ticks < 10 * Timeout; ticks++)
        {
            _group.Do(2, core => core.Tick(isHostUp));
            between?.Invoke();
        }
        return ticks;
    }
}
