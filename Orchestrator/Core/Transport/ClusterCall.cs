using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Orchestrator.Core.Access;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Core.Transport;

/// <summary>Helpers for unary handlers on the cluster port: peer identity, bodies and error responses.</summary>
public static class ClusterCall
{
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    /// <exception cref="RejectedException">the caller presented no certificate of this cluster</exception>
    public static PeerIdentity PeerOf(HttpContext context) =>
        Caller.Of(context).Node
        ?? throw new RejectedException(StatusCodes.Status403Forbidden, ClusterAuthenticator.NodesOnly);

    public static void UsePipeline(IApplicationBuilder app) =>
        app.Use(next => context => HandleErrorsAsync(context, () => next(context))).UseAccessControl();

    /// <exception cref="BadHttpRequestException">the body exceeds the limit</exception>
    public static async Task<T> ReadAsync<T>(HttpContext context, int maxBytes, CancellationToken ct)
    {
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size)
            size.MaxRequestBodySize = maxBytes;
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body, ct);
        return RecordSerializer.Deserialize<T>(body.ToArray());
    }

    public static async Task WriteAsync<T>(HttpContext context, T response, CancellationToken ct)
    {
        var body = RecordSerializer.Serialize(response);
        context.Response.ContentType = ClusterPaths.BodyType;
        await context.Response.Body.WriteAsync(body, ct);
    }

    /// <summary>Maps expected failures of <paramref name="handle"/> to a status and a plain-text message.</summary>
    public static async Task HandleErrorsAsync(HttpContext context, Func<Task> handle)
    {
        try
        {
            await handle();
        }
        catch (RejectedException e)
        {
            if (e.Leader.Length > 0 && !context.Response.HasStarted)
                context.Response.Headers[ClusterPaths.LeaderHeader] = e.Leader;
            await RejectAsync(context, e.Status, e.Message);
        }
        catch (InvalidDataException e)
        {
            await RejectAsync(context, StatusCodes.Status400BadRequest, e.Message);
        }
        catch (BadHttpRequestException e)
        {
            await RejectAsync(context, e.StatusCode, $"{e.Message} The limit is {LimitOf(context)} bytes.");
        }
        catch (ProposalException e)
        {
            await RejectAsync(context, StatusCodes.Status503ServiceUnavailable, e.Message);
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            context.Abort();
        }
    }

    public static async Task RejectAsync(HttpContext context, int status, string message)
    {
        if (context.Response.HasStarted)
        {
            context.Abort();
            return;
        }
        context.Response.StatusCode = status;
        context.Response.ContentType = "text/plain; charset=utf-8";
        if (status == StatusCodes.Status429TooManyRequests)
            context.Response.Headers.RetryAfter = "1";
        await context.Response.WriteAsync(message, context.RequestAborted);
        await DrainAsync(context);
    }

    /// <summary>Drains the request body, because a reset may hang the caller's <see cref="PushContent"/>.</summary>
    private static async Task DrainAsync(HttpContext context)
    {
        await context.Response.CompleteAsync();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        limit.CancelAfter(DrainTimeout);
        try
        {
            await context.Request.Body.CopyToAsync(Stream.Null, limit.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or BadHttpRequestException)
        {
            // The caller disconnected or sent too much.
        }
    }

    private static long? LimitOf(HttpContext context) =>
        context.Features.Get<IHttpMaxRequestBodySizeFeature>()?.MaxRequestBodySize;
}
