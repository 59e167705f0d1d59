using Microsoft.AspNetCore.Http;
using Yarp.ReverseProxy.Forwarder;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>Interprets the error with which YARP has ended an attempt to forward a request to a task.</summary>
internal static class ForwardFailures
{
    /// <summary>Whether the task has refused an HTTP/2 stream, or sent GOAWAY. HttpClient then sends the request again.
    /// YARP cannot copy the body twice and throws InvalidOperationException, which reveals the refusal.</summary>
    /// <remarks>If the refusal has interrupted the copy, YARP reports that first, and the request's error last.
    /// </remarks>
    public static bool IsStreamRefused(ForwarderError? error, Exchange exchange)
    {
        if (!exchange.Outgoing.UsesHttp2 || error is not
            (ForwarderError.Request or ForwarderError.RequestBodyClient or ForwarderError.RequestBodyDestination))
            return false;
        var ofRequest = ExceptionOf(exchange) is AggregateException { InnerExceptions: [_, var last] }
            ? last
            : ExceptionOf(exchange);
        return ofRequest?.GetBaseException() is InvalidOperationException and not ObjectDisposedException;
    }

    /// <returns>null if the forwarding has not failed. An error status from the task is not such a failure</returns>
    public static LocalReply? ReplyFor(ForwarderError error, Exchange exchange)
    {
        // A task may respond without reading the request, and either side may end a WebSocket by disconnecting.
        if (exchange.Attempt.IsComplete || error is ForwarderError.None
            or (>= ForwarderError.UpgradeRequestCanceled and <= ForwarderError.UpgradeResponseDestination))
            return null;
        var deadline = exchange.Outgoing.Deadline;
        if (deadline is { HasExpired: true, IsStreaming: true })
            return null; // the proxy has ended the stream, because the service's last task is stopping
        if (deadline.HasExpired)
            return deadline.WaitsForClient ? LocalReply.BodyTimeout : LocalReply.Timeout;
        return error switch
        {
            ForwarderError.RequestCanceled or ForwarderError.RequestBodyCanceled or ForwarderError.ResponseBodyCanceled
                or ForwarderError.ResponseBodyClient => LocalReply.ClientClosed,
            ForwarderError.RequestBodyClient => LocalReply.InvalidBody,
            ForwarderError.RequestCreation => LocalReply.InvalidTarget,
            ForwarderError.Request when TlsMismatch(exchange) is { } mismatch => mismatch,
            ForwarderError.Request when exchange.Attempt.WasSent => LocalReply.InvalidResponse,
            ForwarderError.Request when IsConnectFailure(ExceptionOf(exchange)) => LocalReply.ConnectFailed,
            _ => LocalReply.InvalidResponse,
        };
    }

    /// <summary>The HTTP client of a task is disposed when the task is removed from the proxy.</summary>
    public static bool IsConnectFailure(Exception? e) =>
        e is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError } or ObjectDisposedException;

    /// <summary>A TLS server reacts to plain HTTP with an alert, or just closes the connection.</summary>
    private static LocalReply? TlsMismatch(Exchange exchange)
    {
        if (ExceptionOf(exchange) is not HttpRequestException exception || IsConnectFailure(exception))
            return null;
        if (exception.HttpRequestError == HttpRequestError.SecureConnectionError)
            return LocalReply.HandshakeFailed;
        var mayExpectTls =
            exchange is { BackendRoute.Policy.UsesBackendTls: false, Backend.HasServedPlainHttp: false };
        return mayExpectTls ? LocalReply.NotPlainHttp : null;
    }

    private static Exception? ExceptionOf(Exchange exchange) => exchange.Http.GetForwarderErrorFeature()?.Exception;
}
