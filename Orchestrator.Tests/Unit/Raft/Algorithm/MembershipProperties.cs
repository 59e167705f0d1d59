using System.Numerics;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Tests.Support.Raft.Algorithm;
using ForAll = FsCheck.NUnit.PropertyAttribute;

#pragma warning disable NUnit1027 // FsCheck supplies the arguments; the analyzer knows only NUnit's own attributes.

namespace Orchestrator.Tests.Unit.Raft.Algorithm;

/// <summary>Checks quorums and single-step membership changes against brute-force enumeration.</summary>
public sealed class MembershipProperties
{
    private const int MaxIds = 5;

    [ForAll(MaxTest = 500, Replay = SeededProperties.Replay)]
    public void The_agreed_index_is_the_largest_that_a_majority_has(byte[] reached)
    {
        var values = reached.Select(value => (ulong)value).ToArray();
        var expected = values.Append(0UL).Where(value => value == 0
            || values.Count(other => other >= value) > values.Length / 2).Max();
        Assert.That(Quorum.MajorityValue(values.ToArray()), Is.EqualTo(expected));
    }

    [Test]
    [Category("Slow")]
    public void Exactly_the_single_step_changes_are_accepted_and_their_quorums_overlap()
    {
        var all = Enumerable.Range(0, 243).Select(OfMembers).Where(membership => membership.Voters() > 0).ToArray();
        foreach (var before in all)
        {
            var steps = Steps(before).Select(Text).ToHashSet();
            var candidates = all.Concat(Steps(before)).Concat(Steps(before).SelectMany(Steps).Take(40));
            foreach (var next in candidates)
            {
                Assert.That(next.IsOneStepFrom(before), Is.EqualTo(steps.Contains(Text(next))), Text(next));
                if (next.IsOneStepFrom(before))
                    AssertQuorumsOverlap(before, next);
            }
        }
    }

    [Test]
    public void Addresses_change_in_one_step_and_nothing_else_with_them()
    {
        var before = One.Voters(1, 2, 3);
        var moved = before.WithAddress(new MemberId(1), "elsewhere");
        Assert.That(moved.IsOneStepFrom(before), Is.True);
        Assert.That(before.IsOneStepFrom(before), Is.False);
        Assert.That(moved.Demote(new MemberId(2)).IsOneStepFrom(before), Is.False);
        Assert.That((moved with { Incarnation = 8 }).IsOneStepFrom(before), Is.False);
    }

    [ForAll(MaxTest = 500, Replay = SeededProperties.Replay)]
    public void A_membership_round_trips_through_the_codec(ushort shape, string? node)
    {
        var membership = Of(shape);
        if (!membership.Members.IsEmpty)
            membership = membership.WithAddress(membership.Members[0].Id, string.Concat((node ?? "").Where(char.IsAscii)));
        var bytes = MembershipCodec.Encode(membership);
        Assert.That(Text(MembershipCodec.Decode(bytes)), Is.EqualTo(Text(membership)));
        Assert.That(MembershipCodec.Encode(MembershipCodec.Decode(bytes)), Is.EqualTo(bytes));
    }

    [ForAll(MaxTest = 2000, Replay = SeededProperties.Replay)]
    [Category("Slow")]
    public void Corrupted_bytes_are_rejected_or_round_trip(ushort shape, ushort at, byte value)
    {
        var bytes = MembershipCodec.Encode(Of(shape));
        Assert.That(() => MembershipCodec.Decode(bytes.AsSpan(0, at % bytes.Length)), Throws.TypeOf<InvalidDataException>());
        Assert.That(() => MembershipCodec.Decode([.. bytes, value]), Throws.TypeOf<InvalidDataException>());
        bytes[at % bytes.Length] = value;
        if (MembershipCodec.TryDecode(bytes, out var membership))
            Assert.That(MembershipCodec.Encode(membership), Is.EqualTo(bytes));
    }

    private static void AssertQuorumsOverlap(Membership before, Membership next)
    {
        foreach (var one in QuorumsOf(before))
        {
            foreach (var other in QuorumsOf(next))
                Assert.That(one & other, Is.Not.Zero, $"{Text(before)} to {Text(next)}");
        }
    }

    /// <summary>Every quorum, as a bit mask of voters.</summary>
    private static IEnumerable<uint> QuorumsOf(Membership membership)
    {
        var voters = membership.Members.Where(member => member.IsVoter).Aggregate(0u, (bits, member) => bits | Bit(member));
        return Enumerable.Range(0, 1 << (MaxIds + 3)).Select(set => (uint)set)
            .Where(set => (set & ~voters) == 0 && BitOperations.PopCount(set) >= membership.Quorum());
    }

    private static uint Bit(Member member) => 1u << (int)member.Id.Value;

    /// <summary>Every membership that one valid change can produce.</summary>
    private static IEnumerable<Membership> Steps(Membership before)
    {
        var added = new MemberId(MaxIds + 1);
        var steps = before.Members.SelectMany(member => new[]
        {
            before.Remove(member.Id),
            member.IsVoter ? before.Demote(member.Id) : before.Promote(member.Id),
        });
        if (before.Find(added) is null && !before.HasRemoved(added))
            steps = steps.Append(before.Add(added, "node", "host"));
        for (var id = 1UL; id <= MaxIds; id++)
        {
            var free = new MemberId(id);
            if (before.Find(free) is null && !before.HasRemoved(free))
                steps = steps.Append(before.Add(free, "node", "host"));
        }
        return steps.Where(step => step.Voters() > 0);
    }

    /// <summary>Ids 1 to 5: absent, learner or voter each.</summary>
    private static Membership OfMembers(int shape)
    {
        var members = new List<Member>();
        for (var id = 1; id <= MaxIds; id++, shape /= 3)
        {
            if (shape % 3 > 0)
                members.Add(new Member(new MemberId((ulong)id), "node", "host", IsVoter: shape % 3 == 2));
        }
        return new Membership { Incarnation = 7, Members = [.. members] };
    }

    private static Membership Of(ushort shape)
    {
        var membership = OfMembers(shape % 243);
        var removed = new MemberId((ulong)(shape % 5) + 1);
        return membership.Find(removed) is null ? membership with { Removed = [removed] } : membership;
    }

    private static string Text(Membership membership) => string.Join(' ', membership.Members) + " without "
        + string.Join(',', membership.Removed);
}
