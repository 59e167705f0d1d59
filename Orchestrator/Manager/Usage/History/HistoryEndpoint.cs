using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Usage.History;

/// <summary>Serves <see cref="HistoryExchange.Route"/> on the cluster port.</summary>
internal static class HistoryEndpoint
{
    /// <param name="history">returns null until this manager has started</param>
    /// <param name="isManager">whether a node with a manager's certificate is still a manager</param>
    public static void Map(
        IEndpointRouteBuilder routes, Func<HistoryStore?> history, Func<PeerIdentity, bool> isManager) =>
        routes.MapPost(HistoryExchange.Route, http => RespondAsync(http, history(), isManager))
            .Requires(Verb.Read, "usage");

    private static async Task RespondAsync(HttpContext http, HistoryStore? history, Func<PeerIdentity, bool> isManager)
    {
        if (history is null)
            throw new RejectedException(StatusCodes.Status503ServiceUnavailable, "this manager is not ready yet");
        if (!isManager(ClusterCall.PeerOf(http)))
            throw new RejectedException(StatusCodes.Status403Forbidden, "only managers may copy the usage history");
        var ct = http.RequestAborted;
        var request = await ClusterCall.ReadAsync<HistoryRequest>(http, HistoryExchange.MaxRequestBytes, ct);
        await HistoryExchange.RespondAsync(history, request, http.Response.Body, ct);
    }
}
