using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Clustering;

/// <summary>The Raft membership endpoints of the cluster port: see <see cref="GroupPaths"/>.</summary>
internal static class GroupEndpoints
{
    private const int MaxBodyBytes = 4 * 1024;

    /// <summary>Distinguishes this daemon from one on a cloned host, which has the same certificate.</summary>
    public static string InstanceId { get; } = IdSource.Secure.Next();

    /// <param name="routes">must be served only on the cluster port</param>
    /// <param name="admission">returns null while this host is not a Raft member</param>
    public static void Map(IEndpointRouteBuilder routes, Func<GroupAdmission?> admission)
    {
        routes.MapGet(GroupPaths.Group, context => RespondAsync(context, admission, DescribeAsync))
            .Requires(Verb.Read, "raft-member");
        routes.MapPost(GroupPaths.Join, context => RespondAsync(context, admission, JoinAsync))
            .Requires(Verb.Create, "raft-member");
        routes.MapGet(GroupPaths.Process, context => context.Response.WriteAsync(InstanceId))
            .Requires(Verb.Read, "raft-member");
    }

    private static Task<RaftGroup> DescribeAsync(HttpContext context, GroupAdmission group, PeerIdentity peer) =>
        group.DescribeAsync(peer, context.RequestAborted);

    private static async Task<RaftGroup> JoinAsync(HttpContext context, GroupAdmission group, PeerIdentity peer)
    {
        var request = await ClusterCall.ReadAsync<RaftJoinRequest>(context, MaxBodyBytes, context.RequestAborted);
        return await group.JoinAsync(peer, request, context.RequestAborted);
    }

    private static async Task RespondAsync(
        HttpContext context, Func<GroupAdmission?> admission,
        Func<HttpContext, GroupAdmission, PeerIdentity, Task<RaftGroup>> handle)
    {
        var group = admission() ?? throw new RejectedException(503, "this manager is not ready yet");
        var response = await handle(context, group, ClusterCall.PeerOf(context));
        await ClusterCall.WriteAsync(context, response, context.RequestAborted);
    }
}
