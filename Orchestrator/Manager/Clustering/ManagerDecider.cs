using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Manager.Clustering;

/// <summary>Reconciles the Raft membership: one voter for each node with the manager role, and no others.</summary>
/// <remarks>No step may leave fewer reachable voters than the new quorum. Such a step waits until unreachable voters
/// return or are removed. Even a forced demotion waits, because Raft could not commit the removal; forcing only changes
/// the desired role. Removing an unreachable voter never reduces fault tolerance. An unreachable learner does not
/// affect the quorum, so it stays until its node is demoted or removed, or rejoins as another member.</remarks>
internal static class ManagerDecider
{
    private const string NoLongerManager = "its node is no longer a manager";

    /// <summary>The next step; null when the membership is reconciled, or a member has yet to catch up.</summary>
    public static ManagerStep? Next(ManagerView view)
    {
        var undesired = view.Membership.Members.Where(member => !view.IsDesired(member)).ToArray();
        // Steps that cost no fault tolerance come first. Then reachable voters are removed, the leader last.
        if (SupersededMember(view) is { } old)
            return new ManagerStep.Remove(old, "its node has rejoined as another member");
        if (FirstRemovable(view, undesired.Where(member => !member.IsVoter || !view.IsReachable(member)))
            is { } inactive)
            return new ManagerStep.Remove(inactive, NoLongerManager);
        if (FirstPromotable(view) is { } learner)
            return new ManagerStep.Promote(learner);
        if (FirstRemovable(view, undesired.Where(member => member.Id != view.Self)) is { } voter)
            return view.IsDemotionStoredWithout(voter) ? new ManagerStep.Remove(voter, NoLongerManager) : null;
        if (FirstRemovable(view, undesired) is { } leader) // only the leader is left
            return view.IsDemotionStoredWithout(leader) ? new ManagerStep.TransferLeadership() : null;
        // A new cluster has a leader before it has its first node.
        if (undesired is [var blocked, ..] && !view.Nodes.IsEmpty)
            return new ManagerStep.Wait(BlockReason(view, blocked));
        return null;
    }

    /// <summary>A node that lost its disk rejoins as another member. The old member never returns.</summary>
    private static Member? SupersededMember(ManagerView view) => FirstRemovable(view, view.Membership.Members
        .Where(member => !view.IsReachable(member) && view.OtherMembersOfNode(member).Any(view.IsReachable)));

    private static Member? FirstRemovable(ManagerView view, IEnumerable<Member> members) =>
        members.FirstOrDefault(member => view.ToleranceWithout(member) >= 0);

    /// <summary>A promotion may raise the quorum by one, but the reachable learner adds that vote itself.</summary>
    private static Member? FirstPromotable(ManagerView view) => view.Membership.Members
        .FirstOrDefault(member => !member.IsVoter && view.IsDesired(member) && view.IsReachable(member)
            && view.CaughtUp.Contains(member.Id) && !view.OtherMembersOfNode(member).Any());

    private static string BlockReason(ManagerView view, Member blocked) => view.Membership.Voters() == 1
        ? $"node {blocked.Node} is the last manager and cannot be demoted: promote another node first"
        : $"node {blocked.Node} stays a manager for now: demoting it would cause a loss of quorum. "
            + "Bring the unreachable managers back, or demote those that are permanently lost";
}

/// <summary>The leader's view of the actual and the desired Raft membership.</summary>
internal sealed record ManagerView
{
    /// <summary>A learner may be promoted up to this lag. Raft also checks the exact lag, and may reject it.</summary>
    private const ulong MaxLagEntries = 1000;

    public required Membership Membership { get; init; }

    /// <summary>The leader.</summary>
    public required MemberId Self { get; init; }

    /// <summary>The cluster's nodes by ID. <see cref="NodeSpec.Role"/> is the desired role.</summary>
    public required SortedMap<Node> Nodes { get; init; }

    public ImmutableSortedSet<MemberId> Reachable { get; init; } = [];

    public ImmutableSortedSet<MemberId> CaughtUp { get; init; } = [];

    /// <summary>The last index that each peer has stored. The leader has stored all of <see cref="Nodes"/>.</summary>
    public ImmutableSortedDictionary<MemberId, ulong> Stored { get; init; } =
        ImmutableSortedDictionary<MemberId, ulong>.Empty;

    public static ManagerView Of(MemberStatus status, SortedMap<Node> nodes) => new()
    {
        Membership = status.Membership,
        Self = status.Self,
        Nodes = nodes,
        Reachable = [.. status.Peers.Where(peer => peer.IsReachable).Select(peer => peer.Member.Id)],
        Stored = status.Peers.ToImmutableSortedDictionary(peer => peer.Member.Id, peer => peer.Match),
        CaughtUp =
        [
            .. status.Peers.Where(peer => peer.Match > 0 && peer.Match + MaxLagEntries >= status.LastIndex)
                .Select(peer => peer.Member.Id),
        ],
    };

    public bool IsReachable(Member member) => member.Id == Self || Reachable.Contains(member.Id);

    public bool IsDesired(Member member) => Nodes.GetValueOrDefault(member.Node)?.Spec.Role == NodeRole.Manager;

    public bool IsConverged() =>
        Membership.Members.All(member => member.IsVoter && IsDesired(member) && !OtherMembersOfNode(member).Any())
        && Nodes.Values.Count(node => node.Spec.Role == NodeRole.Manager) == Membership.Voters();

    /// <summary>Other members of the same node, which exist after it lost its disk and rejoined.</summary>
    public IEnumerable<Member> OtherMembersOfNode(Member member) =>
        Membership.Members.Where(other => other.Node == member.Node && other.Id != member.Id);

    /// <summary>How many more voters may fail once this member is removed; negative means loss of quorum.</summary>
    public int ToleranceWithout(Member member) => FaultTolerance.Of(Membership.Remove(member.Id), IsReachable);

    /// <summary>A quorum of the other voters has stored the member's demotion, and so shown that its disks work. A disk
    /// that has only just hung is not reported yet, and a removal that needs it could not be committed.</summary>
    public bool IsDemotionStoredWithout(Member member)
    {
        var demotion = Nodes.GetValueOrDefault(member.Node)?.Meta.Version ?? 0;
        return FaultTolerance.Of(Membership.Remove(member.Id), other =>
            other.Id == Self || (IsReachable(other) && Stored.GetValueOrDefault(other.Id) >= demotion)) >= 0;
    }
}

internal abstract record ManagerStep
{
    private ManagerStep()
    {
    }

    internal sealed record Promote(Member Member) : ManagerStep;

    internal sealed record Remove(Member Member, string Reason) : ManagerStep;

    /// <summary>The leader is to be removed: it transfers leadership, and the new leader removes it.</summary>
    internal sealed record TransferLeadership : ManagerStep;

    /// <param name="Reason">for the operator: the pending change, why it is blocked, and the remedy</param>
    internal sealed record Wait(string Reason) : ManagerStep;
}

/// <summary>Keeps the manager addresses in the stored nodes in sync with the Raft membership.</summary>
internal static class ManagerAddresses
{
    /// <summary>Returns the outdated nodes, corrected. The address is cleared if a node is no Raft member.</summary>
    public static ImmutableArray<Node> Outdated(ManagerView view, DateTimeOffset now)
    {
        var members = new Dictionary<string, Member>(StringComparer.Ordinal);
        foreach (var member in view.Membership.Members.OrderBy(view.IsReachable))
            members[member.Node] = member; // the reachable member comes last and wins
        return
        [
            .. from node in view.Nodes.Values
               let address = AddressOf(node, members.GetValueOrDefault(node.Id.Value))
               where node.ManagerAddress != address
               select node with { ManagerAddress = address, Meta = node.Meta.Touched(now) },
        ];
    }

    /// <summary>A single manager's member may have no address yet; the node's stored address is kept then.</summary>
    private static string AddressOf(Node node, Member? member) =>
        member is { Address.Length: 0 } ? node.ManagerAddress : member?.Address ?? "";
}
