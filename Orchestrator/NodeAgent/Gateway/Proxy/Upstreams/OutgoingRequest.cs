using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>The protocol, body and timeouts of a proxied request, which all of its attempts share.</summary>
[SuppressMessage("Design", "CA1001", Justification = "Kestrel owns the stream that the body wraps.")]
internal sealed class OutgoingRequest(Exchange exchange, ProxyLimits limits)
{
    public RequestDeadline Deadline { get; } = new(limits.BodyIdleTimeout, exchange.Time);

    public TimedRequestBody? Body { get; private set; }

    public bool HasReadBody => Body is { WasRead: true };

    /// <summary>The request is idempotent and has no body.</summary>
    public bool IsRepeatable { get; private set; }

    public bool IsGrpc { get; private set; }

    public bool UsesHttp2 { get; private set; }

    /// <summary>Resets all properties for the exchange's current request, and prepares it for forwarding.</summary>
    public void Begin()
    {
        var request = exchange.Http.Request;
        var (method, isHttp2) = (request.Method, HttpProtocol.IsHttp2(request.Protocol));
        var hasBody = exchange.Http.Features.GetRequiredFeature<IHttpRequestBodyDetectionFeature>().CanHaveBody;
        var isIdempotent = HttpMethods.IsGet(method) || HttpMethods.IsHead(method) || HttpMethods.IsOptions(method)
            || HttpMethods.IsPut(method) || HttpMethods.IsDelete(method);
        (Body, IsRepeatable) = (null, isIdempotent && !hasBody);
        IsGrpc = hasBody && isHttp2 && IsGrpcType(request.ContentType);
        // Service mesh requests have no route. They keep HTTP/2, because their callers know the tasks' protocol.
        UsesHttp2 = IsGrpc || (exchange.Route is null && isHttp2);
        ForwardingHeaders.RemoveForged(exchange);

        // HttpClient silently retries a request without content if its connection closes. A length of 0 prevents that.
        if (hasBody)
            request.Body = Body = new TimedRequestBody(request.Body, Deadline);
        else if (!isIdempotent && !HttpMethods.IsConnect(method))
            request.ContentLength = 0;
    }

    /// <summary>False for gRPC-Web, which is ordinary HTTP.</summary>
    private static bool IsGrpcType(string? type) =>
        type?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) == true
        && type.AsSpan("application/grpc".Length) is [] or ['+' or ';', ..];
}
