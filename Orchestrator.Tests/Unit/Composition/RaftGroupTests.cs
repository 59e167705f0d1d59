using Orchestrator.Control.Store;
using Orchestrator.Executable.Composition;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Tests.Unit.Raft;
using Membership = Orchestrator.Raft.Algorithm.Membership;

namespace Orchestrator.Tests.Unit.Composition;

/// <summary>The status of Raft members as reported to the API.</summary>
public sealed class RaftGroupTests
{
    [Test]
    public async Task A_member_reports_the_leader_and_its_own_view_of_reachability()
    {
        await using var group = await NodeGroup.StartAsync(3);
        var leader = await group.LeaderAsync();
        var follower = group.Followers(leader).First();
        var seen = new LocalManagerGroup(follower.Node, new StateStore());
        await group.UntilAsync("all are reachable", () => seen.Status.FaultTolerance == 1);
        Assert.That(seen.Status.Leader, Is.EqualTo(new NodeId($"n{leader.Id}")));
        Assert.That(seen.Status.Members.Select(member => $"{member.Node} {member.Address} {member.IsVoter}"),
            Is.EqualTo(new[] { "n1 a1 True", "n2 a2 True", "n3 a3 True" }));
        group.Network.Isolate(follower.Id, group.Ids);
        await group.UntilAsync("it leads nobody and follows nobody", () => seen.Status is { Leader: null, FaultTolerance: -1 });
        Assert.That(seen.Status.Members.Where(member => member.IsReachable).Select(member => member.Node),
            Is.EqualTo(new[] { new NodeId($"n{follower.Id}") }));
    }

    [Test]
    public void A_member_whose_disk_is_stalled_does_not_count_itself()
    {
        var status = LocalManagerGroup.Of(Alone() with { IsStalled = true }, new ControlPlane().State);
        Assert.That((status.FaultTolerance, status.Members.Single().Problem), Is.EqualTo((-1, "the manager's disk does not finish writes")));
    }

    [Test]
    public async Task A_learner_is_a_member_without_a_vote()
    {
        await using var group = await NodeGroup.StartAsync(1);
        var alone = await group.LeaderAsync();
        group.AddJoiner(9);
        await group.DriveAsync(alone.Changes.AddLearnerAsync(new Member(new MemberId(9), "n9", "a9", false), default));
        var status = new LocalManagerGroup(alone.Node, new StateStore()).Status;
        Assert.That(status.Members.Select(member => $"{member.Node} {member.IsVoter}"), Is.EqualTo(new[] { "n1 True", "n9 False" }));
        Assert.That(status.FaultTolerance, Is.Zero);
    }

    [Test]
    public void A_first_member_without_an_address_uses_its_node_row()
    {
        var plane = new ControlPlane();
        plane.AddNode("n1", node => node with { ManagerAddress = "10.0.0.1:2377" });
        var member = LocalManagerGroup.Of(Alone(), plane.State).Members.Single();
        Assert.That(member.Address, Is.EqualTo("10.0.0.1:2377"));
        Assert.That(member.IsReachable, Is.True);
    }

    [Test]
    public void A_member_that_lost_data_reports_it_and_does_not_count_for_quorum()
    {
        var status = LocalManagerGroup.Of(Alone() with { LostData = "the log was cut" }, new ControlPlane().State);
        Assert.That(status.FaultTolerance, Is.EqualTo(-1));
        Assert.That(status.Members.Single().Problem, Is.EqualTo("the log was cut"));
    }

    private static MemberStatus Alone()
    {
        var self = new Member(new MemberId(1), "n1", "", IsVoter: true);
        return new MemberStatus { Self = self.Id, Membership = new Membership { Incarnation = 1, Members = [self] } };
    }
}
