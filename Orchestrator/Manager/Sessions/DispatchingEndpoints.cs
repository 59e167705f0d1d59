using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Admission;

namespace Orchestrator.Manager.Sessions;

/// <summary>The endpoints that the cluster port serves to nodes: see <see cref="ClusterPaths"/>.</summary>
public static class DispatchingEndpoints
{
    private const int MaxBodyBytes = 64 * 1024;
    private const int MaxViewRequestBytes = 1024 * 1024;

    /// <param name="currentDispatcher">serves the agents; null unless this manager is the leader</param>
    /// <param name="leaderAddress">the leader's <c>ip:port</c> if that is another manager; otherwise empty</param>
    public static void Map(
        IEndpointRouteBuilder routes, StateStore store, Func<Dispatcher?> currentDispatcher, Func<string> leaderAddress,
        TimeProvider? time = null)
    {
        var gate = new LeaderGate(currentDispatcher, leaderAddress);
        routes.MapGet(ClusterPaths.Ca, context => CaAsync(context, store)).Requires(Verb.Read, "ca-certificate");
        routes.MapPost(ClusterPaths.CatchUp, context => CatchUpAsync(context, store, time ?? TimeProvider.System))
            .Requires(Verb.Read, "ca-certificate");
        Post(ClusterPaths.Join, JoinAsync).Requires(Verb.Create, "node")
            .WithMetadata(new BodyCredential(context => AuthenticateJoinAsync(context, gate)));
        Post(ClusterPaths.Renew, RenewAsync).Requires(Verb.Create, "node-certificate");
        Post(ClusterPaths.Leave, LeaveAsync).Requires(Verb.Delete, "membership");
        Post(ClusterPaths.Withdraw, WithdrawAsync).Requires(Verb.Delete, "membership");
        Post(ClusterPaths.Attach, AttachAsync).Requires(Verb.Create, "attachment");
        Post(ClusterPaths.Detach, DetachAsync).Requires(Verb.Delete, "attachment");
        Post(ClusterPaths.EngineUse, (context, _, ct) => EngineUseAsync(context, store, ct))
            .Requires(Verb.Read, "engine-use");
        Post(ClusterPaths.DeletedVolumes, DeletedVolumesAsync).Requires(Verb.Delete, "volume-record");
        Post(ClusterPaths.Session, SessionAsync).Requires(Verb.Create, "agent-session");
        Post(ClusterPaths.Invite, SendDialBackAsync).Requires(Verb.Create, "stream-invitation");
        Post(ClusterPaths.Usage, UsageAsync).Requires(Verb.Read, "usage");
        Post(ClusterPaths.LeaderView, ViewAsync).Requires(Verb.Read, "usage");

        IEndpointConventionBuilder Post(string path, Func<HttpContext, Dispatcher, CancellationToken, Task> handle) =>
            routes.MapPost(
                path, context => gate.ServeAsync(context, (dispatcher, ct) => handle(context, dispatcher, ct)));
    }

    private static Task CaAsync(HttpContext context, StateStore store)
    {
        var cluster = NodeEnrollment.ClusterOf(store.Current);
        if (cluster.Rotation is not null)
            throw new RejectedException(StatusCodes.Status409Conflict, CaRotations.JoinRejection);
        context.Response.ContentType = "application/x-pem-file";
        return context.Response.WriteAsync(cluster.CaCertificate, context.RequestAborted);
    }

    /// <summary>Gives the new CA and a new certificate to a node that missed a CA rotation. Needs no leader, because
    /// the caller may be a manager that the quorum is waiting for.</summary>
    private static async Task CatchUpAsync(HttpContext context, StateStore store, TimeProvider time)
    {
        var ct = context.RequestAborted;
        var request = await ClusterCall.ReadAsync<CatchUpRequest>(context, MaxBodyBytes, ct);
        var state = store.Current;
        await ClusterCall.WriteAsync(
            context, CaCatchUp.Respond(request, NodeEnrollment.ClusterOf(state), state.Node, time.GetUtcNow()), ct);
    }

    /// <summary>Only the leader checks join tokens: a follower may not know of a rotation yet.</summary>
    private static async ValueTask<Caller> AuthenticateJoinAsync(HttpContext context, LeaderGate gate)
    {
        await gate.ServeAsync(context, async (dispatcher, ct) =>
        {
            var request = await ClusterCall.ReadAsync<JoinRequest>(context, MaxBodyBytes, ct);
            dispatcher.Enrollment.RequireJoinToken(request.Token);
            context.Features.Set(request);
        });
        return new Caller("joining node", AccessRole.JoiningNode);
    }

    private static async Task JoinAsync(HttpContext context, Dispatcher dispatcher, CancellationToken ct)
    {
        var request = context.Features.GetRequiredFeature<JoinRequest>();
        await ClusterCall.WriteAsync(context, await dispatcher.Enrollment.JoinAsync(request, ct), ct);
    }

    private static async Task RenewAsync(HttpContext context, Dispatcher dispatcher, CancellationToken ct)
    {
        var peer = ClusterCall.PeerOf(context);
        var request = await ClusterCall.ReadAsync<RenewRequest>(context, MaxBodyBytes, ct);
        await ClusterCall.WriteAsync(context, await dispatcher.Enrollment.RenewAsync(peer, request, ct), ct);
    }

    private static async Task LeaveAsync(HttpContext context, Dispatcher dispatcher, CancellationToken ct)
    {
        var node = ClusterCall.PeerOf(context).NodeId;
        await dispatcher.Clones.RequireOriginalAsync(node, AddressOf(context), ct); // rejects a clone of the node
        await dispatcher.LeaveAsync(node, ct);
    }

    /// <summary>Removes the node of a host that could not complete its join.</summary>
    private static Task WithdrawAsync(HttpContext context, Dispatcher dispatcher, CancellationToken ct) =>
        dispatcher.Enrollment.WithdrawAsync(ClusterCall.PeerOf(context).NodeId, ct);

    private static async Task AttachAsync(HttpContext context, Dispatcher dispatcher, CancellationToken ct)
    {
        var request = await ClusterCall.ReadAsync<AttachRequest>(context, MaxBodyBytes, ct);
        var node = ClusterCall.PeerOf(context).NodeId;
        await ClusterCall.WriteAsync(context, await dispatcher.StandaloneAddresses.AttachAsync(node, request, ct), ct);
    }

    private static async Task DetachAsync(HttpContext context, Dispatcher dispatcher, CancellationToken ct)
    {
        var request = await ClusterCall.ReadAsync<DetachRequest>(context, MaxBodyBytes, ct);
        await dispatcher.StandaloneAddresses.DetachAsync(ClusterCall.PeerOf(context).NodeId, request.Endpoint, ct);
    }

    /// <summary>Tells a node which volumes and images services use, and which containers delay a task.</summary>
    private static async Task EngineUseAsync(HttpContext context, StateStore store, CancellationToken ct)
    {
        var request = await ClusterCall.ReadAsync<EngineUseRequest>(context, EngineUseRequest.MaxBytes, ct);
        var state = store.Current;
        var node = state.Node(ClusterCall.PeerOf(context).NodeId)
            ?? throw new RejectedException(StatusCodes.Status403Forbidden, "this node was removed from the cluster");
        var use = EngineUses.Of(state, node, request);
        if (request.Writers is { } writers)
            use = use with { SecondServers = [.. CreatedContainers.SecondServersAmong(writers)] };
        await ClusterCall.WriteAsync(context, use, ct);
    }

    /// <summary>A node can remove only the records of its own volumes.</summary>
    private static async Task DeletedVolumesAsync(HttpContext context, Dispatcher dispatcher, CancellationToken ct)
    {
        var report = await ClusterCall.ReadAsync<DeletedVolumesReport>(context, EngineUseRequest.MaxBytes, ct);
        if (!await dispatcher.DeletedVolumes.RemoveAsync(ClusterCall.PeerOf(context).NodeId, report, ct))
            throw new RejectedException(StatusCodes.Status409Conflict, "the node has not confirmed the deletion");
    }

    private static async Task SessionAsync(HttpContext context, Dispatcher dispatcher, CancellationToken ct)
    {
        var peer = ClusterCall.PeerOf(context);
        await dispatcher.Clones.RequireOriginalAsync(peer.NodeId, AddressOf(context), ct);
        StreamingBody.Allow(context);
        var (input, output) = (context.Request.BodyReader, context.Response.Body);
        context.Response.ContentType = ClusterPaths.BodyType;
        await context.Response.StartAsync(ct);
        // The dispatcher closes its sessions itself, and sends the reason.
        if (!await dispatcher.ServeAsync(peer.NodeId, AddressOf(context), input, output, context.RequestAborted))
            context.Abort();
    }

    /// <summary>Tells a node's agent to open a stream to the calling manager.</summary>
    private static async Task SendDialBackAsync(HttpContext context, Dispatcher dispatcher, CancellationToken ct)
    {
        dispatcher.Enrollment.RequireManager(ClusterCall.PeerOf(context));
        var request = await ClusterCall.ReadAsync<DialBackRequest>(context, MaxBodyBytes, ct);
        var outcome = dispatcher.SendDialBack(request.NodeId, request.DialBack);
        await ClusterCall.WriteAsync(context, new DialBackResponse { Outcome = outcome }, ct);
    }

    private static Task UsageAsync(HttpContext context, Dispatcher dispatcher, CancellationToken ct)
    {
        dispatcher.Enrollment.RequireManager(ClusterCall.PeerOf(context));
        return ClusterCall.WriteAsync(context, UsageTransfer.Of(dispatcher.Usage), ct);
    }

    private static async Task ViewAsync(HttpContext context, Dispatcher dispatcher, CancellationToken ct)
    {
        dispatcher.Enrollment.RequireManager(ClusterCall.PeerOf(context));
        var request = await ClusterCall.ReadAsync<LeaderViewRequest>(context, MaxViewRequestBytes, ct);
        var view = await dispatcher.Confirmations.ReadAsync(request.Nodes, ct);
        var response = new LeaderViewResponse
        {
            Now = view.Now, Index = view.Index, TermStart = view.TermStart,
            Nodes = [.. view.ConfirmedUntil.Select(pair => new ConfirmedNode { Id = pair.Key, Until = pair.Value })],
            Behind = request.RoutesIndex > 0 ? dispatcher.NodesBehind(request.RoutesIndex) : [],
        };
        await ClusterCall.WriteAsync(context, response, ct);
    }

    private static string AddressOf(HttpContext context) =>
        context.Connection.RemoteIpAddress is { } address ? ClientAddress.Unmap(address).ToString() : "";
}
