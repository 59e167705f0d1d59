using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Networks;
using Orchestrator.Core.Options;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Sessions;

/// <summary>Handles the joins, certificate renewals and leaves of nodes.</summary>
internal sealed partial class NodeEnrollment(DispatchingContext context, NodeWriter nodes, ILogger logger)
{
    private const int MaxHostnameLength = 253;
    private const int MaxAttempts = 10;
    private const int JoinBurst = 100;
    private const double JoinsPerSecond = 20;

    private static readonly TimeSpan ConfirmTimeout = TimeSpan.FromSeconds(5);

    private readonly TokenBucket _joins = new(JoinBurst, JoinsPerSecond, context.Time);

    /// <summary>Authenticates a joining host. <see cref="JoinAsync"/> checks again within its transaction.</summary>
    /// <exception cref="RejectedException">the token is invalid, or the rate limit is exceeded</exception>
    public void RequireJoinToken(string token)
    {
        if (!_joins.TryTake())
            throw new RejectedException(429, "too many hosts are joining at once: try again in a second");
        var cluster = ClusterOf(context.Store.Current);
        using var ca = CertificateAuthority.FromPem(cluster.CaCertificate, cluster.CaKey);
        AuthenticateToken(token, cluster, ca);
    }

    /// <summary>Creates the node and its certificate; the token decides the role.</summary>
    /// <exception cref="RejectedException">with a message for the host's user</exception>
    public async Task<JoinResponse> JoinAsync(JoinRequest request, CancellationToken ct)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var cluster = ClusterOf(context.Store.Current);
            using var ca = CertificateAuthority.FromPem(cluster.CaCertificate, cluster.CaKey);
            var role = AuthenticateToken(request.Token, cluster, ca);
            if (request.Hostname.Length > MaxHostnameLength)
                throw Malformed($"the hostname has more than {MaxHostnameLength} characters");
            var id = RejoiningNodeId(request, role, cluster, ca) ?? IdOf(request);
            // An earlier request of this host may have been committed although its response was lost.
            var existing = context.Store.Current.Node(id);
            if (role == NodeRole.Manager && existing is null
                && ManagerCount.Problem(context.Store.Current.Nodes.Values) is { } problem)
                throw new RejectedException(409, problem);
            if (existing is null)
                RequireEncryption(context.Store.Current, request);
            var peer = new PeerIdentity(id, role, cluster.Id);
            var certificate = Issue(ca, peer, request.CertificateRequest, cluster);
            var applied = await context.Proposer.ProposeAsync(
                // The cluster object holds the tokens, so a concurrent token rotation rejects this join.
                Transaction.Of(
                    Change.Precondition(cluster),
                    existing is null
                        ? Change.Create(NodeChanges.Joined(id, role, request, context.Now))
                        : Change.Precondition(existing)),
                ct);
            if (!applied.Accepted)
                continue;
            LogJoined(logger, peer.NodeId, role, request.Hostname);
            return new JoinResponse { NodeId = peer.NodeId, ClusterId = cluster.Id, Certificate = certificate };
        }
        throw new RejectedException(503, "the cluster's settings keep changing: try again");
    }

    /// <summary>Issues a node's next certificate, for its current role.</summary>
    /// <exception cref="RejectedException">with a message for the host's user</exception>
    /// <exception cref="ProposalException">the read barrier failed</exception>
    public async Task<JoinResponse> RenewAsync(PeerIdentity peer, RenewRequest request, CancellationToken ct)
    {
        // A renewal proposes nothing, so it needs a read barrier to detect that a newer leader has demoted the node.
        if (!await context.Proposer.TryReadBarrierAsync(ConfirmTimeout, context.Time, ct))
            throw new RejectedException(503, "the managers did not confirm the node's role "
                + $"within {ConfirmTimeout.TotalSeconds:0} s: try again");
        var cluster = ClusterOf(context.Store.Current);
        var node = context.Store.Current.Node(peer.NodeId) ?? throw Removed(peer.NodeId);
        using var ca = CertificateAuthority.IssuerOf(cluster);
        var role = RoleOf(node.Id) ?? node.Spec.Role;
        var certificate = Issue(ca, peer with { Role = role }, request.CertificateRequest, cluster);
        LogRenewed(logger, peer.NodeId, role);
        return new JoinResponse { NodeId = peer.NodeId, ClusterId = cluster.Id, Certificate = certificate };
    }

    /// <exception cref="RejectedException">the peer is not currently a manager</exception>
    public void RequireManager(PeerIdentity peer)
    {
        if (!peer.IsManager || RoleOf(peer.NodeId) != NodeRole.Manager)
            throw new RejectedException(403, "this operation is restricted to managers of this cluster");
    }

    /// <summary>Marks a leaving node as down at once. It stays in the store until a user removes it.</summary>
    public async Task LeaveAsync(NodeId id, CancellationToken ct)
    {
        var hasExclusive = context.Store.Current.TasksOn(id).Values
            .Any(task => ServiceOptions.Exclusive.Of(context.Store.Current.SpecOf(task)));
        if (!await nodes.ChangeAsync(id, node => NodeChanges.Left(node, hasExclusive, context.Now), ct))
            throw Removed(id);
        LogLeft(logger, id);
    }

    /// <summary>Undoes a join that the host could not complete: removes the node, and thus its Raft member.</summary>
    /// <exception cref="RejectedException">the node is already in use, so it must leave instead</exception>
    public async Task WithdrawAsync(NodeId id, CancellationToken ct)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var state = context.Store.Current;
            if (state.Node(id) is not { } node)
                return;
            if (node.IsReady || state.TasksOn(id).Count > 0)
                throw new RejectedException(409, $"node {id} is in use: leave the cluster, then remove the node");
            var removal = Transaction.Of(Change.Delete(node)) with { At = context.Now };
            if (!(await context.Proposer.ProposeAsync(removal, ct)).Accepted)
                continue;
            LogWithdrawn(logger, id);
            return;
        }
        throw new RejectedException(503, $"node {id} is being modified concurrently: try again");
    }

    private static void RequireEncryption(StateSnapshot state, JoinRequest request)
    {
        if (PlainOverlay.RefusalOf(state, request) is { } refusal)
            throw new RejectedException(409, refusal);
        if (PlainOverlay.AwaitedNodeOf(state, request) is { } node)
            throw new RejectedException(
                503, $"node {node.Description.Hostname} has not reported yet whether it has WireGuard: try again");
    }

    /// <returns>null if the host becomes a new node</returns>
    private NodeId? RejoiningNodeId(JoinRequest request, NodeRole role, Cluster cluster, CertificateAuthority ca)
    {
        Node? former;
        try
        {
            former = Rejoining.Verify(request, cluster, ca.Certificate, context.Store.Current.Node);
        }
        catch (InvalidDataException e)
        {
            throw Malformed(e.Message);
        }
        var problem = former switch
        {
            null => "this host is not a node of that cluster",
            // A recorded clone also connects as that node.
            { IsReady: true } or { CloneAddress.Length: > 0 } => $"node {former.Id} is connected",
            _ when role != NodeRole.Worker || RoleOf(former.Id) != NodeRole.Worker =>
                "only a worker can rejoin, with the token for workers",
            _ => null,
        };
        if (problem is null)
            return former!.Id;
        if (request.Former is { IsRequired: true }) // the host has not left the cluster, so it cannot be a new node
            throw new RejectedException(409, problem);
        return null;
    }

    /// <summary>Retries of a join get the same id, from any leader, until that node has connected.</summary>
    private NodeId IdOf(JoinRequest request)
    {
        if (request.IdempotencyKey.Length == 0)
            return new NodeId(context.Ids.Next());
        var digest = SHA256.HashData(RecordSerializer.Serialize(request with { CertificateRequest = "" }));
        var id = new NodeId(IdSource.ToBase36(digest, IdSource.Length));
        return context.Store.Current.Node(id) is { Status.Address.Length: > 0 } ? new NodeId(context.Ids.Next()) : id;
    }

    public static RejectedException Malformed(string message) => new(400, message);

    public static RejectedException Removed(NodeId id) =>
        new(403, $"node {id} was removed from the cluster: leave, then join again");

    public static Cluster ClusterOf(StateSnapshot state) =>
        state.Cluster ?? throw new RejectedException(503, "this manager has no cluster yet");

    /// <summary>A demoted manager needs its manager certificate to take part in its own removal from Raft.</summary>
    private NodeRole? RoleOf(NodeId id) =>
        context.IsMember(id) ? NodeRole.Manager : context.Store.Current.Node(id)?.Spec.Role;

    private NodeRole AuthenticateToken(string text, Cluster cluster, CertificateAuthority ca)
    {
        if (cluster.Rotation is not null)
            throw new RejectedException(409, CaRotations.JoinRejection);
        if (!JoinToken.TryParse(text, out var token, out var problem))
            throw Malformed(problem);
        if (!token.IsFor(ca.Certificate))
            throw new RejectedException(403,
                "the join token belongs to another cluster: get the token from a manager of this cluster");
        var role = token.RoleIn(cluster) ?? throw new RejectedException(403,
            "the join token is not valid and may have been rotated: `swarmnet join-token worker` (or manager) on a "
            + "manager shows the current one");
        if (token.ExpiresAt is { } expiry && expiry <= context.Now)
            throw new RejectedException(403, $"the join token expired at {expiry:u}: `swarmnet join-token --for 1h "
                + $"{(role == NodeRole.Manager ? "manager" : "worker")}` on a manager prints a new one");
        return role;
    }

    private string Issue(CertificateAuthority ca, PeerIdentity peer, string request, Cluster cluster)
    {
        var lifetime = TimeSpans.Max(cluster.Spec.CertificateLifetime, CertificateAuthority.MinLifetime);
        try
        {
            return ca.Issue(peer, request, context.Now, lifetime);
        }
        catch (InvalidDataException e)
        {
            throw Malformed(e.Message);
        }
        catch (PeerException e)
        {
            throw new RejectedException(503, e.Message);
        }
    }

    [LoggerMessage(LogLevel.Information, "Node {Node} has joined as {Role}, hostname {Hostname}")]
    private static partial void LogJoined(ILogger logger, NodeId node, NodeRole role, string hostname);

    [LoggerMessage(LogLevel.Information, "Node {Node} has a new {Role} certificate")]
    private static partial void LogRenewed(ILogger logger, NodeId node, NodeRole role);

    [LoggerMessage(LogLevel.Information, "Node {Node} was removed: its host failed to complete the join")]
    private static partial void LogWithdrawn(ILogger logger, NodeId node);

    [LoggerMessage(LogLevel.Information, "Node {Node} has left")]
    private static partial void LogLeft(ILogger logger, NodeId node);
}
