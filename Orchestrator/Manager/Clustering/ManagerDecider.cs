using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Manager.Clustering;

/// <summary>Brings the group to what is wanted: a voter for each node whose role is manager, and nobody else.</summary>
/// <remarks>
/// <para>
/// No step leaves fewer reachable voters than the group then needs. A forced demotion needs no exception from that:
/// to remove a voter that cannot be reached never costs margin (the quorum gets smaller or stays), and a removal that
/// leaves too few could not be agreed on anyway, since it needs those who are left. So force changes only what is
/// wanted, and what cannot be done now is done when the others are back or are removed themselves.
/// </para>
/// <para>
/// A learner that cannot be reached stays: it counts for nothing, and is gone when its node is demoted or removed, or
/// has come back as another member.
/// </para>
/// </remarks>
internal static class ManagerDecider
{
    private const string NotWanted = "its node is no longer a manager";

    /// <summary>The next step; null when all is as it should be, or a learner has yet to catch up.</summary>
    public static ManagerStep? Next(ManagerView view)
    {
        var unwanted = view.Membership.Members.Where(member => !view.IsWanted(member)).ToArray();
        return Replaced(view) is { } old ? new ManagerStep.Remove(old, "its node has rejoined as another member")
            : Removable(view, unwanted.Where(member => !member.Votes || !view.IsReachable(member))) is { } idle
                ? new ManagerStep.Remove(idle, NotWanted)
            : Promotable(view) is { } learner ? new ManagerStep.Promote(learner)
            : Removable(view, unwanted.Where(member => member.Id != view.Self)) is { } voter
                ? new ManagerStep.Remove(voter, NotWanted)
            : Removable(view, unwanted) is { } self ? new ManagerStep.HandOver(self)
            // A new cluster has a leader before it has its first node.
            : unwanted is [var stays, ..] && !view.Nodes.IsEmpty ? new ManagerStep.Wait(WhyNot(view, stays))
            : null;
    }

    /// <summary>A node that lost its disk is there as another member: the old one never comes back.</summary>
    private static Member? Replaced(ManagerView view) => Removable(view, view.Membership.Members
        .Where(member => !view.IsReachable(member) && view.OthersOf(member).Any(view.IsReachable)));

    private static Member? Removable(ManagerView view, IEnumerable<Member> members) =>
        members.FirstOrDefault(member => view.MarginWithout(member) >= 0);

    /// <summary>Never costs margin: the learner can be reached, so it brings the vote that is needed more.</summary>
    private static Member? Promotable(ManagerView view) => view.Membership.Members
        .FirstOrDefault(member => !member.Votes && view.IsWanted(member) && view.IsReachable(member)
            && view.CaughtUp.Contains(member.Id) && !view.OthersOf(member).Any());

    private static string WhyNot(ManagerView view, Member stays) => view.Membership.Voters() == 1
        ? $"node {stays.Node} is the last manager and cannot be demoted: promote another node first"
        : $"node {stays.Node} stays a manager for now: demoting it would cause a loss of quorum. "
            + "Bring the unreachable managers back, or demote those that are permanently lost";
}

/// <summary>What the leader knows of the managers' group and of what is wanted of it.</summary>
internal sealed record ManagerView
{
    /// <summary>
    /// A learner that lacks no more entries than this is worth a try: the core counts exactly, bytes too, and refuses.
    /// </summary>
    private const ulong FewEntries = 1000;

    public required Membership Membership { get; init; }

    /// <summary>The member that leads and decides.</summary>
    public required MemberId Self { get; init; }

    /// <summary>The cluster's nodes by id; <see cref="NodeSpec.Role"/> is what is wanted.</summary>
    public required SortedMap<Node> Nodes { get; init; }

    /// <summary>Other members that a connection stands to.</summary>
    public ImmutableSortedSet<MemberId> Reachable { get; init; } = [];

    /// <summary>Members that have almost the whole log.</summary>
    public ImmutableSortedSet<MemberId> CaughtUp { get; init; } = [];

    public static ManagerView Of(MemberStatus status, SortedMap<Node> nodes) => new()
    {
        Membership = status.Membership,
        Self = status.Self,
        Nodes = nodes,
        Reachable = [.. status.Peers.Where(peer => peer.IsReachable).Select(peer => peer.Member.Id)],
        CaughtUp =
        [
            .. status.Peers.Where(peer => peer.Match > 0 && peer.Match + FewEntries >= status.LastIndex)
                .Select(peer => peer.Member.Id),
        ],
    };

    public bool IsReachable(Member member) => member.Id == Self || Reachable.Contains(member.Id);

    /// <summary>Whether its node is there and is to be a manager.</summary>
    public bool IsWanted(Member member) => Nodes.GetValueOrDefault(member.Node)?.Spec.Role == NodeRole.Manager;

    /// <summary>Each node with the manager role is exactly one voter, and there are no other members.</summary>
    public bool IsSettled() =>
        Membership.Members.All(member => member.Votes && IsWanted(member) && !OthersOf(member).Any())
        && Nodes.Values.Count(node => node.Spec.Role == NodeRole.Manager) == Membership.Voters();

    /// <summary>Other memberships of the same node: it has lost its disk and come back.</summary>
    public IEnumerable<Member> OthersOf(Member member) =>
        Membership.Members.Where(other => other.Node == member.Node && other.Id != member.Id);

    /// <summary>How many more voters may fail when this member is gone; negative: nothing can be decided.</summary>
    public int MarginWithout(Member member) => QuorumMargin.Of(Membership.Remove(member.Id), IsReachable);
}

/// <summary>One step towards the managers that are wanted.</summary>
internal abstract record ManagerStep
{
    private ManagerStep()
    {
    }

    /// <summary>The learner gets a vote.</summary>
    internal sealed record Promote(Member Member) : ManagerStep;

    /// <summary>The member leaves the group for ever.</summary>
    /// <param name="Why">for people</param>
    internal sealed record Remove(Member Member, string Why) : ManagerStep;

    /// <summary>The leader itself is to go: another leads first, and removes it then.</summary>
    internal sealed record HandOver(Member Self) : ManagerStep;

    /// <summary>Nothing can be done about this now.</summary>
    /// <param name="Why">for people: what is to be done, why it is not, what would help</param>
    internal sealed record Wait(string Why) : ManagerStep;
}

/// <summary>The nodes' rows show where managers are.</summary>
internal static class ManagerRows
{
    /// <summary>The rows whose address is not that of the node's member; empty for a node that has none.</summary>
    public static ImmutableArray<Node> Differing(ManagerView view, DateTimeOffset now)
    {
        var members = view.Membership.Members
            .OrderBy(view.IsReachable) // a later one counts: the one that is there
            .Aggregate(ImmutableDictionary<string, Member>.Empty, (all, member) => all.SetItem(member.Node, member));
        return
        [
            .. view.Nodes.Values
                .Where(node => node.ManagerAddress != AddressOf(node, members.GetValueOrDefault(node.Id.Value)))
                .Select(node => node with
                {
                    ManagerAddress = AddressOf(node, members.GetValueOrDefault(node.Id.Value)),
                    Meta = node.Meta.Touched(now),
                }),
        ];
    }

    /// <summary>A member without an address is a single manager that has not said its own yet: its row knows.</summary>
    private static string AddressOf(Node node, Member? member) =>
        member is null ? "" : member.Address.Length > 0 ? member.Address : node.ManagerAddress;
}
