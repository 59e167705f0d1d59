using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft.Algorithm;

/// <summary>The Raft configuration. It is stored and sent in full, in log entries and snapshots.</summary>
public sealed record Membership
{
    /// <summary>A random ID that changes on forced recovery, so members from before it are never accepted.</summary>
    public required ulong Incarnation { get; init; }

    /// <summary>Sorted by ID, without duplicates.</summary>
    public ImmutableArray<Member> Members { get; init; } = [];

    /// <summary>Permanently rejected members, sorted by ID.</summary>
    public ImmutableArray<MemberId> Removed { get; init; } = [];
}

/// <param name="Node">the host's node ID; opaque to the core</param>
/// <param name="Address">the address for peers; opaque to the core</param>
/// <param name="IsVoter">false for a learner, which receives the log but does not count towards a quorum</param>
public sealed record Member(MemberId Id, string Node, string Address, bool IsVoter);

/// <summary>A Raft member's random ID. A host that leaves and rejoins, or loses its disk, gets a new one.</summary>
/// <param name="Value">0 = none</param>
[SuppressMessage("Design", "CA1036", Justification = "The order only serves sorted collections.")]
public readonly record struct MemberId(ulong Value) : IComparable<MemberId>
{
    public static MemberId None { get; }

    public bool IsNone => Value == 0;

    public int CompareTo(MemberId other) => Value.CompareTo(other.Value);

    public override string ToString() => Value.ToString("x", CultureInfo.InvariantCulture);
}

/// <summary>Single-server changes: each affects at most one voter, so old and new quorums always overlap.</summary>
public static class MembershipChange
{
    public static Member? Find(this Membership membership, MemberId id)
    {
        foreach (var member in membership.Members)
        {
            if (member.Id == id)
                return member;
        }
        return null;
    }

    public static bool IsVoter(this Membership membership, MemberId id) => membership.Find(id) is { IsVoter: true };

    public static bool HasRemoved(this Membership membership, MemberId id) => membership.Removed.Contains(id);

    public static int Voters(this Membership membership)
    {
        var voters = 0;
        foreach (var member in membership.Members)
            voters += member.IsVoter ? 1 : 0;
        return voters;
    }

    /// <summary>The number of voters that must agree. It is 1 without voters, so nothing can commit.</summary>
    public static int Quorum(this Membership membership) => (membership.Voters() / 2) + 1;

    /// <summary>Adds a learner.</summary>
    /// <exception cref="InvariantException">the ID belongs to a current or removed member</exception>
    public static Membership Add(this Membership membership, MemberId id, string node, string address)
    {
        Invariant.Require(membership.Find(id) is null, "a member is added once");
        Invariant.Require(!membership.HasRemoved(id), "a removed member never comes back");
        return membership with { Members = Sorted(membership.Members.Add(new(id, node, address, IsVoter: false))) };
    }

    /// <exception cref="InvariantException">no such member</exception>
    public static Membership Promote(this Membership membership, MemberId id) =>
        membership.Replace(id, member => member with { IsVoter = true });

    /// <exception cref="InvariantException">no such member</exception>
    public static Membership Demote(this Membership membership, MemberId id) =>
        membership.Replace(id, member => member with { IsVoter = false });

    /// <exception cref="InvariantException">no such member</exception>
    public static Membership WithAddress(this Membership membership, MemberId id, string address) =>
        membership.Replace(id, member => member with { Address = address });

    /// <exception cref="InvariantException">no such member</exception>
    public static Membership Remove(this Membership membership, MemberId id)
    {
        var member = membership.Find(id);
        Invariant.Require(member is not null, "only a member is removed");
        return membership with
        {
            Members = membership.Members.Remove(member),
            Removed = [.. membership.Removed.Add(id).Sort()],
        };
    }

    /// <summary>The union of both memberships: the peers to stay connected to while a change can be undone.</summary>
    /// <param name="before">supplies the removed IDs, because only its removals are final</param>
    public static Membership Union(this Membership membership, Membership before) => membership with
    {
        Members = Sorted(
            [.. membership.Members, .. before.Members.Where(member => membership.Find(member.Id) is null)]),
        Removed = before.Removed,
    };

    /// <summary>One of: learner added, promotion, demotion, removal, address changes. A voter must remain.</summary>
    public static bool IsOneStepFrom(this Membership next, Membership before)
    {
        if (!next.IsWellFormed() || next.Incarnation != before.Incarnation || next.Voters() == 0)
            return false;
        var removed = before.Members.FirstOrDefault(member => next.Find(member.Id) is null);
        var added = next.Members.FirstOrDefault(member => before.Find(member.Id) is null);
        var toggled = next.Members.FirstOrDefault(
            member => before.Find(member.Id) is { } old && old.IsVoter != member.IsVoter);
        return (removed, added, toggled) switch
        {
            (null, null, null) => next.Matches(before, anyAddress: true) && !next.Matches(before, anyAddress: false),
            (not null, null, null) => next.Matches(before.Remove(removed.Id), anyAddress: false),
            (null, { IsVoter: false }, null) => !before.HasRemoved(added.Id)
                && next.Matches(before.Add(added.Id, added.Node, added.Address), anyAddress: false),
            (null, null, { IsVoter: true }) => next.Matches(before.Promote(toggled.Id), anyAddress: false),
            (null, null, { IsVoter: false }) => next.Matches(before.Demote(toggled.Id), anyAddress: false),
            _ => false,
        };
    }

    /// <summary>IDs are non-zero, sorted and unique, and none is both a member and removed.</summary>
    public static bool IsWellFormed(this Membership membership)
    {
        for (var i = 0; i < membership.Members.Length; i++)
        {
            var id = membership.Members[i].Id;
            if (id.IsNone || membership.HasRemoved(id) || (i > 0 && membership.Members[i - 1].Id.Value >= id.Value))
                return false;
        }
        for (var i = 1; i < membership.Removed.Length; i++)
        {
            if (membership.Removed[i - 1].Value >= membership.Removed[i].Value)
                return false;
        }
        return true;
    }

    private static bool Matches(this Membership next, Membership expected, bool anyAddress) =>
        next.Removed.SequenceEqual(expected.Removed)
        && next.Members.Length == expected.Members.Length
        && next.Members.Zip(expected.Members).All(pair => pair.First
            == (anyAddress ? pair.Second with { Address = pair.First.Address } : pair.Second));

    private static Membership Replace(this Membership membership, MemberId id, Func<Member, Member> change)
    {
        var member = membership.Find(id);
        Invariant.Require(member is not null, "only a member is changed");
        return membership with { Members = membership.Members.Replace(member, change(member)) };
    }

    private static ImmutableArray<Member> Sorted(ImmutableArray<Member> members) =>
        members.Sort((a, b) => a.Id.CompareTo(b.Id));
}
