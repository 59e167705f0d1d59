using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Access;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.Raft.Transport;

/// <summary>Serves other managers' Raft streams at <see cref="PeerHello.Path"/>.</summary>
public static partial class PeerEndpoint
{
    private static readonly TimeSpan HelloTimeout = TimeSpan.FromSeconds(10);

    /// <param name="routes">the cluster port's routes only</param>
    /// <param name="receiver">returns null while this host is not a Raft member</param>
    public static void Map(IEndpointRouteBuilder routes, Func<PeerReceiver?> receiver, ILogger logger) =>
        routes.MapPost(PeerHello.Path, context => ServeAsync(context, receiver(), logger))
            .Requires(Verb.Create, "raft-stream");

    private static async Task ServeAsync(HttpContext context, PeerReceiver? receiver, ILogger logger)
    {
        var ct = context.RequestAborted;
        try
        {
            StreamingBody.Allow(context);
            var hello = await ReadHelloAsync(context);
            if (receiver is null)
                throw new PeerRejectedException(503, "this manager is not ready yet");
            var peer = receiver.Check(hello, ClusterCall.PeerOf(context));
            await context.Response.StartAsync(ct);
            await context.Response.Body.FlushAsync(ct);
            await receiver.ReadAsync(context.Request.Body, hello, peer, ct);
        }
        catch (Exception e) when (e is PeerRejectedException or InvalidDataException)
        {
            LogRefused(logger, context.Connection.RemoteIpAddress?.ToString() ?? "?", e.Message);
            var status = (e as PeerRejectedException)?.Status ?? StatusCodes.Status400BadRequest;
            await ClusterCall.RejectAsync(context, status, e.Message);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            context.Abort(); // the connection broke; the sender reconnects
        }
    }

    private static async Task<PeerHello> ReadHelloAsync(HttpContext context)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        timeout.CancelAfter(HelloTimeout);
        return await FrameStream.ReadFrameAsync<PeerHello>(context.Request.Body, PeerHello.MaxBytes, timeout.Token)
            ?? throw new InvalidDataException("the stream ended before the sender identified itself");
    }

    [LoggerMessage(LogLevel.Debug, "Refused a manager's stream from {Address}: {Why}")]
    private static partial void LogRefused(ILogger logger, string address, string why);
}
