using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orchestrator.Core.Access;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Sessions;

/// <summary>Notifies agents of a new leader, because a crashed or partitioned leader cannot do so.</summary>
public static class LeaderEndpoint
{
    /// <param name="routes">the routes of the cluster port only</param>
    /// <param name="next">waits for a leader of a later term than the given one; returns null if this manager is not
    /// currently a Raft member</param>
    public static void Map(
        IEndpointRouteBuilder routes, Func<ulong, CancellationToken, Task<LeaderInfo?>> next) =>
        routes.MapGet(ClusterPaths.Leader, context => ServeAsync(context, next)).Requires(Verb.Read, "leader");

    private static async Task ServeAsync(
        HttpContext context, Func<ulong, CancellationToken, Task<LeaderInfo?>> next)
    {
        var server = context.RequestServices.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, server);
        LeaderInfo? leaderInfo;
        try
        {
            leaderInfo = await next(TermIn(context), linked.Token);
        }
        catch (OperationCanceledException) when (server.IsCancellationRequested)
        {
            leaderInfo = null;
        }
        if (leaderInfo is null)
            throw new RejectedException(
                StatusCodes.Status503ServiceUnavailable, "this manager is not currently a member of the Raft group");
        await ClusterCall.WriteAsync(context, leaderInfo, context.RequestAborted);
    }

    private static ulong TermIn(HttpContext context) =>
        ulong.TryParse(
            context.Request.Query[ClusterPaths.AfterTerm], NumberStyles.None, CultureInfo.InvariantCulture,
            out var term)
            ? term
            : throw new RejectedException(
                StatusCodes.Status400BadRequest, $"'{ClusterPaths.AfterTerm}' must be a Raft term (an integer)");
}
