using System.Net.Http.Headers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Orchestrator.Primitives;
using Yarp.ReverseProxy.Forwarder;

namespace Orchestrator.Proxy.Upstreams;

/// <summary>
/// The attempts of one request: chooses their tasks, builds their messages for YARP, and withholds a failed response
/// if another task is to be tried. The instance is reused with its <see cref="Exchange"/>.
/// </summary>
internal sealed class ForwardAttempt(Exchange exchange, ProxyLimits limits) : HttpTransformer
{
    private const string GrpcStatus = "grpc-status";
    private const string TransportSecurity = "Strict-Transport-Security";

    private static readonly UriCreationOptions Verbatim = new() { DangerousDisablePathAndQueryCanonicalization = true };

    private TimedRequestBody? _body;
    private List<Backend>? _tried;
    private long _startedAt;

    public RequestDeadline Deadline { get; } = new(limits.BodyIdleTimeout, exchange.Time);

    public bool IsGrpc { get; private set; }

    /// <summary>The request is idempotent and has no body.</summary>
    public bool IsRepeatable { get; private set; }

    public TimeSpan Duration => exchange.Time.GetElapsedTime(_startedAt);

    /// <summary>Set if the response was withheld in favour of a retry on this task.</summary>
    public Backend? Next { get; private set; }

    /// <summary>The task responded with a server error.</summary>
    public bool HasServerError { get; private set; }

    /// <returns>the task for the first attempt, or null if none is ready</returns>
    public Backend? Begin()
    {
        var request = exchange.Http.Request;
        var method = request.Method;
        var hasBody = exchange.Http.Features.GetRequiredFeature<IHttpRequestBodyDetectionFeature>().CanHaveBody;
        var isIdempotent = HttpMethods.IsGet(method) || HttpMethods.IsHead(method) || HttpMethods.IsOptions(method)
            || HttpMethods.IsPut(method) || HttpMethods.IsDelete(method);
        (_tried, _body, IsRepeatable) = (null, null, isIdempotent && !hasBody);
        IsGrpc = hasBody && HttpProtocol.IsHttp2(request.Protocol) && IsGrpcType(request.ContentType);
        ForwardingHeaders.RemoveForged(exchange);

        // HttpClient silently repeats a request whose connection closes, if it has no content or expects a 100.
        request.Headers.Expect = default;
        if (hasBody)
            request.Body = _body = new TimedRequestBody(request.Body, Deadline);
        else if (!isIdempotent && !HttpMethods.IsConnect(method))
            request.ContentLength = 0;
        var (pool, query) = (exchange.Upstream!.Pool, Query(exchange.BeganAt));
        return (StickyCookies.Read(exchange) is { } hash ? pool.Sticky(hash, query) : null)
            ?? pool.Choose(query, evenEjected: true);
    }

    public void Start(Backend backend)
    {
        (exchange.Backend, Next, HasServerError) = (backend, null, false);
        _startedAt = exchange.Attempts++ == 0 ? exchange.BeganAt : exchange.Time.GetTimestamp();
        backend.Breaker.Choose(_startedAt);
    }

    /// <param name="wasSent">the task may have received the request</param>
    /// <returns>the task for a retry, or null if there must be none</returns>
    public Backend? ChooseRetry(bool wasSent)
    {
        var upstream = exchange.Upstream!;
        if (exchange.Attempts > upstream.Service.Http.Policy.Retries || _body?.WasRead == true
            || (wasSent && !IsRepeatable))
            return null;
        (_tried ??= []).Add(exchange.Backend!);

        // A failed connection has put no load on a task, so its retry is not charged.
        var next = upstream.Pool.Choose(Query(exchange.Time.GetTimestamp()), evenEjected: !wasSent);
        return next is not null && (!wasSent || upstream.Budget.TryRetry()) ? next : null;
    }

    public override ValueTask TransformRequestAsync(
        HttpContext httpContext, HttpRequestMessage proxyRequest, string destinationPrefix,
        CancellationToken cancellationToken)
    {
        // The base class only copies the headers, and completes synchronously.
        var copied = base.TransformRequestAsync(httpContext, proxyRequest, destinationPrefix, cancellationToken);
        ForwardingHeaders.Add(exchange, proxyRequest.Headers);
        proxyRequest.RequestUri = new Uri(destinationPrefix + exchange.ForwardedTarget, Verbatim);
        return copied;
    }

    public override async ValueTask<bool> TransformResponseAsync(
        HttpContext httpContext, HttpResponseMessage? proxyResponse, CancellationToken cancellationToken)
    {
        Deadline.Stop();
        if (proxyResponse is null)
            return false;
        var status = (int)proxyResponse.StatusCode;
        HasServerError = status is 500 or 502 or 503 or 504;
        if (HasServerError && (Next = ChooseRetry(wasSent: true)) is not null)
            return false;
        await base.TransformResponseAsync(httpContext, proxyResponse, cancellationToken);
        var response = httpContext.Response;

        // YARP drops this header, but the application decides on it.
        if (proxyResponse.Headers.NonValidated.TryGetValues(TransportSecurity, out var security))
            response.Headers.StrictTransportSecurity = security.ToString();
        StickyCookies.Update(exchange, exchange.Backend!);
        exchange.Respond(status);

        // Headers otherwise wait for the first byte of the body. A gRPC response with a status has none.
        if (IsGrpc ? !ReadGrpcStatus(proxyResponse.Headers) : IsEventStream(response.ContentType))
            await response.Body.FlushAsync(cancellationToken);
        return true;
    }

    public override ValueTask TransformResponseTrailersAsync(
        HttpContext httpContext, HttpResponseMessage proxyResponse, CancellationToken cancellationToken)
    {
        if (IsGrpc)
            ReadGrpcStatus(proxyResponse.TrailingHeaders);
        return base.TransformResponseTrailersAsync(httpContext, proxyResponse, cancellationToken);
    }

    /// <summary>gRPC-Web is ordinary HTTP.</summary>
    private static bool IsGrpcType(string? type) =>
        type?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) == true
        && type.AsSpan("application/grpc".Length) is [] or ['+' or ';', ..];

    private static bool IsEventStream(string? type) =>
        type?.StartsWith("text/event-stream", StringComparison.OrdinalIgnoreCase) == true;

    /// <returns>whether there is a status</returns>
    private bool ReadGrpcStatus(HttpHeaders headers)
    {
        if (!headers.NonValidated.TryGetValues(GrpcStatus, out var values))
            return false;

        // UNKNOWN, INTERNAL, UNAVAILABLE and DATA_LOSS
        if (values.ToString() is ("2" or "13" or "14" or "15") and var code)
        {
            HasServerError = true;
            exchange.Fail(StatusCodes.Status500InternalServerError, $"gRPC status {code}");
        }
        return true;
    }

    private BackendQuery Query(long now) => new(
        exchange.Port == 0, _tried, exchange.Upstream!.Service.BySource ? StableHash.Of(exchange.Client.Text) : null,
        now);
}
