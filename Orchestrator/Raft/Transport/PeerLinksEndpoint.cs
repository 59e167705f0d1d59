using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.Raft.Transport;

/// <summary>What the cluster's port serves to a manager that looks for a fault: <see cref="PeerLinks"/>.</summary>
internal static class PeerLinksEndpoint
{
    /// <param name="routes">of the cluster's port only</param>
    /// <param name="status">null while this host takes no part in the managers' group</param>
    /// <param name="isManager">whether a node with a manager's certificate is a manager still</param>
    public static void Map(
        IEndpointRouteBuilder routes, Func<MemberStatus?> status, Func<PeerIdentity, bool> isManager,
        TimeProvider time) =>
        routes.MapGet(PeerLinks.Path, http => AnswerAsync(http, isManager(ClusterCall.PeerOf(http)), status(), time))
            .Requires(Verb.Read, "raft-link");

    private static async Task AnswerAsync(HttpContext context, bool mayAsk, MemberStatus? status, TimeProvider time)
    {
        if (!mayAsk)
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
            Reached = [.. status.Peers.Where(peer => peer.IsReachable).Select(peer => peer.Member.Id.Value)],
        };
        await context.Response.Body.WriteAsync(RecordSerializer.Serialize(links), context.RequestAborted);
    }
}
