using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Sessions;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Manager.Clustering;

/// <summary>Admits managers to the Raft group on the leader. Other members respond with the leader's address.</summary>
internal sealed partial class GroupAdmission(
    RaftNode node, StateStore store, ClusterConnector connector, ILogger logger)
{
    private const int ManyVoters = 7;

    private readonly MembershipChanges _changes = new(node);

    /// <exception cref="RejectedException">with a message for the joining host's user</exception>
    /// <exception cref="Core.Primitives.ProposalException">there is no leader</exception>
    public async Task<RaftGroup> DescribeAsync(PeerIdentity peer, CancellationToken ct)
    {
        RequireManager(peer);
        var status = await RequireLeaderAsync(ct);
        CheckRole(peer.NodeId.Value);
        return Describe(status);
    }

    /// <summary>Completes when the member is in the group at that address. A new member joins as a learner.</summary>
    /// <inheritdoc cref="DescribeAsync"/>
    public async Task<RaftGroup> JoinAsync(PeerIdentity peer, RaftJoinRequest request, CancellationToken ct)
    {
        var address = AddressIn(request);
        var joining = new Member(new MemberId(request.MemberId), peer.NodeId.Value, address.ToString(), IsVoter: false);
        var status = await RequireLeaderAsync(ct);
        RequireAdmissible(joining, peer, request, status);
        if (status.Membership.Find(joining.Id)?.Address == joining.Address)
            return Describe(status);
        await DialBackAsync(joining, address, status, ct);
        status = await RequireLeaderAsync(ct); // the group may have changed during the dial-back
        RequireAdmissible(joining, peer, request, status);
        await AddOrUpdateAsync(joining, status, ct);
        return Describe(node.Status);
    }

    /// <summary>The read barrier ensures that the store has the joining node, and that this is still leader.</summary>
    private async Task<MemberStatus> RequireLeaderAsync(CancellationToken ct)
    {
        if (node.Status.Role == RaftRole.Leader)
            await node.ReadBarrierAsync(ct);
        var status = node.Status;
        if (status.Role == RaftRole.Leader)
            return status;
        var leader = status.LeaderMember?.Address ?? "";
        throw new RejectedException(503, leader.Length > 0
            ? $"this manager is not the leader: the leader is at {leader}"
            : "this manager is not the leader, and no leader is known: try again in a moment")
        {
            Leader = leader,
        };
    }

    private void RequireAdmissible(Member joining, PeerIdentity peer, RaftJoinRequest request, MemberStatus status)
    {
        var members = status.Membership;
        var known = members.Find(joining.Id);
        // Checked first: a removed member may already have a worker certificate, but must still learn of its removal.
        if (status.Removed.Contains(joining.Id))
            throw new RejectedException(410,
                $"member {joining.Id} was removed from the Raft group: this host must rejoin as a new member");
        if (members.HasRemoved(joining.Id))
            throw new RejectedException(503, $"member {joining.Id} is being removed: try again in a moment");
        RequireManager(peer);
        if (request.Incarnation != members.Incarnation)
            throw new RejectedException(409, "this member belongs to another incarnation of the cluster, from "
                + "before a forced recovery: leave the cluster, then join again");
        if (known is not null && known.Node != joining.Node)
            throw new RejectedException(403, $"member {joining.Id} is node {known.Node}, but the certificate belongs "
                + $"to node {joining.Node}");
        CheckRole(joining.Node);
        if (request.Format < store.Current.Format)
            throw new RejectedException(409, TooOldMessage(status));
        // Voters may have swapped addresses. The dial-back verifies which node has the address now.
        if (known is not { IsVoter: true }
            && AtSameAddress(joining, members).FirstOrDefault(other => other.IsVoter) is { } taken)
            throw new RejectedException(409, $"node {taken.Node} is already a manager at {joining.Address}: give "
                + "this host another address with --advertise-addr, or demote that node if it no longer exists");
        if (known is null && members.Members.Length >= ManagerCount.Max)
            throw new RejectedException(409, ManagerCount.TooMany(members.Members.Length));
    }

    /// <summary>An older member would stop at the first log entry that it cannot read.</summary>
    private string TooOldMessage(MemberStatus status)
    {
        var leader = status.Membership.Find(status.Self)?.Node ?? "";
        var version = store.Current.Node(new NodeId(leader))?.Description.DaemonVersion ?? "";
        return "this host's version of swarmnet is older than the managers' and cannot read their data: install "
            + (version.Length > 0 ? $"the leader's version ({version})" : "the leader's version")
            + " or a newer one, and try again";
    }

    /// <summary>Other members at the address. Non-voters are unfinished joins, which the new member replaces.</summary>
    private static IEnumerable<Member> AtSameAddress(Member joining, Membership members) =>
        members.Members.Where(other => other.Address == joining.Address && other.Node != joining.Node);

    private void CheckRole(string id)
    {
        var role = store.Current.Node(new NodeId(id))?.Spec.Role
            ?? throw NodeEnrollment.Removed(new NodeId(id));
        if (role != NodeRole.Manager)
            throw new RejectedException(403,
                $"node {id} has the worker role: run `swarmnet node promote {id}` on a manager to promote it");
    }

    /// <summary>Fails the join early if the leader cannot reach the member, which would never get the log.</summary>
    private async Task DialBackAsync(Member joining, IPEndPoint address, MemberStatus status, CancellationToken ct)
    {
        try
        {
            await using var stream = await connector.ConnectAsync(
                new DnsEndPoint(address.Address.ToString(), address.Port), ct);
            var presented = PeerIdentity.Of(stream.RemoteCertificate as X509Certificate2);
            if (presented?.NodeId.Value != joining.Node)
                throw new RejectedException(409, $"the leader reached node {presented?.NodeId.Value ?? "?"} at "
                    + $"{joining.Address}, not node {joining.Node}: set this host's own address with --advertise-addr");
        }
        catch (PeerException e)
        {
            var leader = status.Membership.Find(status.Self)?.Address ?? "";
            LogUnreachable(logger, joining.Node, joining.Address, e.Message);
            throw new RejectedException(409, $"the manager at {joining.Address} cannot be reached from the leader"
                + $"{(leader.Length > 0 ? $" at {leader}" : "")} ({e.Message}): open that port between the hosts, or "
                + "set an address that the other managers can reach with --advertise-addr");
        }
    }

    private async Task AddOrUpdateAsync(Member joining, MemberStatus status, CancellationToken ct)
    {
        try
        {
            foreach (var former in AtSameAddress(joining, status.Membership).Where(other => !other.IsVoter))
                await _changes.RemoveAsync(former.Id, force: false, ct);
            if (status.Membership.Find(joining.Id) is null)
                await _changes.AddLearnerAsync(joining, ct);
            else
                await _changes.ChangeAddressAsync(joining.Id, joining.Address, ct);
        }
        catch (MembershipException e)
        {
            throw new RejectedException(503, e.Message) { Leader = node.Status.LeaderMember?.Address ?? "" };
        }
        LogAdmitted(logger, joining.Node, joining.Address, joining.Id);
        if (status.Membership.Voters() >= ManyVoters)
            LogMany(logger, status.Membership.Voters());
    }

    private static void RequireManager(PeerIdentity peer)
    {
        if (!peer.IsManager)
            throw new RejectedException(403,
                "only managers can be members of the Raft group: connect with a manager certificate");
    }

    private static IPEndPoint AddressIn(RaftJoinRequest request)
    {
        if (request.MemberId == 0)
            throw new RejectedException(400, "0 is not a valid member ID");
        if (!IPEndPoint.TryParse(request.Address, out var address) || address.Port == 0 || address.Address.IsWildcard())
            throw new RejectedException(400, $"'{request.Address}' is not an address that other managers can "
                + "reach: specify IP:PORT with --advertise-addr");
        return address;
    }

    private static RaftGroup Describe(MemberStatus status) => new()
    {
        Incarnation = status.Membership.Incarnation,
        Managers =
        [
            .. status.Membership.Members.Select(member => member.Address).Where(address => address.Length > 0),
        ],
    };

    [LoggerMessage(LogLevel.Information, "Node {Node} at {Address} is member {Member} of the Raft group")]
    private static partial void LogAdmitted(ILogger logger, string node, string address, MemberId member);

    [LoggerMessage(LogLevel.Warning,
        "Node {Node} requested to join as a manager at {Address}, but this leader cannot reach it: {Why}")]
    private static partial void LogUnreachable(ILogger logger, string node, string address, string why);

    [LoggerMessage(LogLevel.Warning,
        "There are already {Voters} voting managers: more slow down every change and add little fault tolerance")]
    private static partial void LogMany(ILogger logger, int voters);
}
