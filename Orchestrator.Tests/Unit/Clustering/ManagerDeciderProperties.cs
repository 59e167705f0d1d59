using Orchestrator.Manager.Clustering;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Tests.Unit.Builders;
using ForAll = FsCheck.NUnit.PropertyAttribute;

#pragma warning disable NUnit1027 // FsCheck supplies the arguments; the analyzer knows only NUnit's own attributes.

namespace Orchestrator.Tests.Unit.Clustering;

/// <summary>Any group with a quorum converges, and no membership change by the leader loses the quorum.</summary>
public sealed class ManagerDeciderProperties
{
    private const int MaxSteps = 60;

    [ForAll(MaxTest = 3000, Replay = SeededProperties.Replay)]
    public void Every_group_converges_without_losing_its_quorum(int seed)
    {
        var view = RandomView(new Random(seed));
        var margin = Margin(view);
        if (margin < 0)
            return; // without a quorum there is no leader
        for (var i = 0; ; i++)
        {
            Assert.That(i, Is.LessThan(MaxSteps), "it never comes to rest");
            if (ManagerDecider.Next(view) is not { } step || step is ManagerStep.Wait)
                break;
            var next = view.After(step);
            if (step is not ManagerStep.TransferLeadership)
                Assert.That(next.Membership.IsOneStepFrom(view.Membership), Is.True, $"{step}");
            Assert.That(Margin(next), Is.GreaterThanOrEqualTo(0), $"{step} takes the quorum away");
            Assert.That(next.Membership.Voters(), Is.GreaterThanOrEqualTo(1), $"{step}");
            view = next;
        }
        AssertConverged(view);
    }

    private static void AssertConverged(ManagerView view)
    {
        foreach (var member in view.Membership.Members)
        {
            if (!member.IsVoter && view.IsDesired(member) && view.IsReachable(member) && view.CaughtUp.Contains(member.Id))
                Assert.That(view.OtherMembersOfNode(member), Is.Not.Empty, $"{member} should have a vote");
            if (!view.IsDesired(member))
                Assert.That(view.ToleranceWithout(member), Is.LessThan(0), $"{member} could go");
            if (!view.IsReachable(member) && view.OtherMembersOfNode(member).Any(view.IsReachable))
                Assert.That(view.ToleranceWithout(member), Is.LessThan(0), $"{member} is replaced");
        }
    }

    private static int Margin(ManagerView view) => FaultTolerance.Of(view.Membership, view.IsReachable);

    private static ManagerView RandomView(Random random)
    {
        var count = random.Next(1, 9);
        var members = Enumerable.Range(1, count).Select(id => new Member(
            new MemberId((ulong)id), $"n{random.Next(1, count + 2)}", $"a{id}", IsVoter: id == 1 || random.Next(3) > 0)).ToArray();
        var others = members.Skip(1).Where(_ => random.Next(4) > 0).Select(member => member.Id).ToArray();
        var nodes = Enumerable.Range(1, count + 1).Where(_ => random.Next(6) > 0).Select(id => ManagerViews.Manager($"n{id}") with
        {
            Spec = new NodeSpec { Role = random.Next(4) > 0 ? NodeRole.Manager : NodeRole.Worker },
        });
        return new ManagerView
        {
            Stored = ManagerViews.AllStored,
            Self = members[0].Id,
            Membership = new Membership { Incarnation = 7, Members = [.. members] },
            Nodes = nodes.ToSortedMap(node => node.Id.Value),
            Reachable = [.. others],
            CaughtUp = [.. others.Where(_ => random.Next(3) > 0)],
        };
    }
}
