using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Manager.Clustering;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Unit.Clustering.ManagerViews;

namespace Orchestrator.Tests.Unit.Clustering;

/// <summary>Which Raft members are promoted or removed, and in which order.</summary>
public sealed class ManagerDeciderTests
{
    [Test]
    public void A_converged_group_needs_no_step()
    {
        Assert.That(ManagerDecider.Next(Voters(1)), Is.Null);
        Assert.That(ManagerDecider.Next(Voters(1, 2, 3)), Is.Null);
        Assert.That(ManagerDecider.Next(Voters(1, 2, 3).Away(3)), Is.Null, "who cannot be reached may come back");
    }

    [Test]
    public void A_learner_gets_a_vote_when_it_has_the_log()
    {
        var learner = Voters(1).WithLearner(2, "n2");
        Assert.That(Story(learner), Is.EqualTo("+2"));
        Assert.That(Story(learner with { CaughtUp = [] }), Is.Empty);
        Assert.That(Story(Voters(1).WithLearner(2, "n2", isReachable: false)), Is.Empty, "and it stays, however long");
    }

    [Test]
    public void A_learner_of_a_demoted_or_removed_node_is_removed_without_promotion()
    {
        Assert.That(Story(Voters(1).WithLearner(2, "n2").Demoted(2)), Is.EqualTo("-2"));
        Assert.That(Story(Voters(1).WithLearner(2, "n2", isReachable: false).Gone(2)), Is.EqualTo("-2"));
    }

    [Test]
    public void Members_of_demoted_or_removed_nodes_are_removed()
    {
        Assert.That(Story(Voters(1, 2, 3).Demoted(2)), Is.EqualTo("-2"));
        Assert.That(Story(Voters(1, 2, 3).Away(3).Gone(3)), Is.EqualTo("-3"));
    }

    [Test]
    public void A_removal_that_would_cost_the_quorum_waits_and_says_why()
    {
        var step = ManagerDecider.Next(Voters(1, 2, 3).Away(3).Demoted(2));
        Assert.That(step, Is.TypeOf<ManagerStep.Wait>().With.Property(nameof(ManagerStep.Wait.Reason))
            .Contains("node n2 stays a manager for now")
            .And.Property(nameof(ManagerStep.Wait.Reason)).Contains("Bring the unreachable managers back"));
    }

    [TestCase(2UL, "-2")]
    [TestCase(1UL, "hand over, -1")]
    public void A_voter_stays_until_a_quorum_of_the_others_has_stored_its_demotion(ulong demoted, string story)
    {
        var lagging = AllStored.SetItem(new MemberId(3), 0);
        Assert.That(Story(Voters(1, 2, 3).Demoted(demoted) with { Stored = lagging }), Is.Empty);
        Assert.That(Story(Voters(1, 2, 3, 4, 5).Demoted(demoted) with { Stored = lagging }), Is.EqualTo(story));
        Assert.That(Story(Voters(1, 2, 3).Demoted(3) with { Stored = lagging }), Is.EqualTo("-3"));
    }

    [Test]
    public void Unreachable_members_are_removed_first_to_keep_the_quorum() =>
        Assert.That(Story(Voters(1, 2, 3).Away(3).Demoted(2, 3)), Is.EqualTo("-3, -2"));

    [Test]
    public void A_new_manager_is_promoted_before_an_old_one_is_removed() =>
        Assert.That(Story(Voters(1, 2, 3).WithLearner(4, "n4").Demoted(2)), Is.EqualTo("+4, -2"));

    [Test]
    public void A_demoted_leader_transfers_leadership_and_is_then_removed()
    {
        Assert.That(Story(Voters(1, 2, 3).Demoted(1)), Is.EqualTo("hand over, -1"));
        Assert.That(Story(Voters(1, 2).Demoted(1)), Is.EqualTo("hand over, -1"));
        Assert.That(Story(Voters(1).WithLearner(2, "n2").Demoted(1)), Is.EqualTo("+2, hand over, -1"));
    }

    [Test]
    public void The_last_manager_stays()
    {
        Assert.That(Story(Voters(1).Demoted(1)), Is.EqualTo("wait"));
        Assert.That(Story(Voters(1, 2, 3).Demoted(1, 2, 3)), Is.EqualTo("-2, -3, wait"));
        Assert.That(((ManagerStep.Wait)ManagerDecider.Next(Voters(1).Demoted(1))!).Reason, Does.Contain("last manager"));
    }

    [Test]
    public void A_new_cluster_without_its_first_node_needs_no_step()
    {
        ManagerView view = Voters(1);
        Assert.That(ManagerDecider.Next(view with { Nodes = view.Nodes.Remove("n1") }), Is.Null);
    }

    [Test]
    public void A_node_that_lost_its_disk_replaces_its_former_member()
    {
        var wiped = Voters(1, 2, 3).Away(3).WithLearner(4, "n3");
        Assert.That(Story(wiped), Is.EqualTo("-3, +4"));
        Assert.That(Story(wiped.Away(4)), Is.Empty, "until one of them is there, nobody knows which");
        Assert.That(Story(wiped with { Reachable = wiped.Reachable.Add(new MemberId(3)) }), Is.Empty,
            "the connection to the old one is about to break");
        Assert.That(Story(wiped.WithLearner(5, "n3").Away(3, 4)), Is.EqualTo("-3, -4, +5"));
    }

    [Test]
    public void Only_node_rows_of_members_have_a_manager_address()
    {
        var view = Voters(1, 2).Gone(2);
        view = view with
        {
            Nodes = view.Nodes.SetItem("w", ManagerViews.Manager("w") with { ManagerAddress = "10.0.0.9:2377" })
                .SetItem("n1", ManagerViews.Manager("n1") with { ManagerAddress = "10.0.0.7:2377" }),
        };
        var now = new DateTimeOffset(2026, 5, 1, 0, 0, 0, TimeSpan.Zero);
        var rows = ManagerAddresses.Outdated(view, now);
        Assert.That(rows.Select(row => (row.Id.Value, row.ManagerAddress)), Is.EqualTo(new[] { ("n1", "10.0.0.1:2377"), ("w", "") }));
        Assert.That(rows.Select(row => row.Meta.UpdatedAt), Has.All.EqualTo(now));
        var after = view with { Nodes = view.Nodes.SetItems(rows.Select(row => KeyValuePair.Create(row.Id.Value, row))) };
        Assert.That(ManagerAddresses.Outdated(after, now), Is.Empty);
    }

    [Test]
    public void The_row_of_a_manager_without_an_address_keeps_its_own()
    {
        var view = Voters(1);
        view = view with
        {
            Membership = view.Membership.WithAddress(view.Self, ""),
            Nodes = view.Nodes.SetItem("n1", ManagerViews.Manager("n1") with { ManagerAddress = "10.0.0.1:2377" }),
        };
        Assert.That(ManagerAddresses.Outdated(view, default), Is.Empty);
    }

    [Test]
    public void A_node_with_two_members_shows_the_reachable_one()
    {
        var rows = ManagerAddresses.Outdated(Voters(1, 2, 3).Away(3).WithLearner(4, "n3"), default);
        Assert.That(rows.Single(row => row.Id.Value == "n3").ManagerAddress, Is.EqualTo("10.0.0.4:2377"));
    }

    [Test]
    public void A_view_derives_reachable_and_caught_up_members_from_the_status()
    {
        var members = Voters(1, 2, 3).Membership;
        var status = new MemberStatus
        {
            Self = new MemberId(1), Membership = members, LastIndex = 5000,
            Peers = [new PeerStatus(members.Members[1], 4000, true, ""), new PeerStatus(members.Members[2], 3999, false, "away")],
        };
        var view = ManagerView.Of(status, SortedMap<Node>.Empty);
        Assert.That(view.Reachable, Is.EqualTo(new[] { new MemberId(2) }));
        Assert.That(view.CaughtUp, Is.EqualTo(new[] { new MemberId(2) }));
        var young = status with { LastIndex = 5, Peers = [new PeerStatus(members.Members[1], 0, true, "")] };
        Assert.That(ManagerView.Of(young, view.Nodes).CaughtUp, Is.Empty, "nothing was heard of it yet");
    }
}
