using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orchestrator.Core.Access;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Streams;

/// <summary>Accepts the streams that agents open on a manager's request. Served by leader and followers.</summary>
internal static class StreamEndpoint
{
    /// <param name="routes">the routes of the cluster port only</param>
    /// <param name="broker">returns null until the manager has started</param>
    public static void Map(IEndpointRouteBuilder routes, Func<StreamBroker?> broker) => routes
        .MapMethods(ClusterPaths.Streams + "/{id}", [HttpMethods.Connect], http => AcceptAsync(http, broker()))
        .Requires(Verb.Create, "node-stream");

    private static async Task AcceptAsync(HttpContext http, StreamBroker? broker)
    {
        var (id, node) = ((string)http.Request.RouteValues["id"]!, ClusterCall.PeerOf(http).NodeId);
        if (broker?.Expects(id, node) != true
            || http.Features.Get<IHttpExtendedConnectFeature>() is not { IsExtendedConnect: true } connect)
            throw new RejectedException(StatusCodes.Status404NotFound, "this manager does not expect that stream");
        StreamingBody.Allow(http);
        await using var stream = new NodeStream(await connect.AcceptAsync(), http.RequestAborted);
        var stopping = http.RequestServices.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        // Kestrel reuses a request's streams, so the request lasts until the stream's user is done, even after a reset.
        await using (stopping.Register(http.Abort))
        {
            if (broker.TryAccept(id, node, stream))
                await stream.Disposed;
        }
        if (!stream.IsComplete)
            http.Abort();
    }
}
