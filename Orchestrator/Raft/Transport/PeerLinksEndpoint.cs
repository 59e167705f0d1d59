using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.Raft.Transport;

/// <summary>Tells other managers which Raft peers this one can reach, and its current time.</summary>
public static class PeerLinksEndpoint
{
    /// <param name="routes">the cluster port's routes only</param>
    /// <param name="status">returns null while this host is not a Raft member</param>
    /// <param name="isManager">whether a node with a manager's certificate is still a manager</param>
    public static void Map(
        IEndpointRouteBuilder routes, Func<MemberStatus?> status, Func<PeerIdentity, bool> isManager,
        TimeProvider time) =>
        routes.MapGet(PeerLinks.Path, http => ServeAsync(http, isManager(ClusterCall.PeerOf(http)), status(), time))
            .Requires(Verb.Read, "raft-link");

    private static async Task ServeAsync(HttpContext context, bool isAllowed, MemberStatus? status, TimeProvider time)
    {
        if (!isAllowed)
        {
            context.Response.StatusCode = StatusCodes.Status403Forbidden;
            return;
        }
        if (status is null)
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            return;
        }
        var links = new PeerLinks
        {
            Now = time.GetUtcNow(),
            Reached =
                [.. status.Peers.Where(peer => peer.IsReachable || peer.IsStalled).Select(one => one.Member.Id.Value)],
        };
        await context.Response.Body.WriteAsync(RecordSerializer.Serialize(links), context.RequestAborted);
    }
}
