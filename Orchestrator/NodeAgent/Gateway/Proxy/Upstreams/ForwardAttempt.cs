using System.Diagnostics.CodeAnalysis;
using System.Net.Http.Headers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Yarp.ReverseProxy.Forwarder;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>The attempts of one proxied request: chooses their tasks (backends), builds their messages for YARP, and
/// withholds a failed response if another task is to be tried. A task is ejected while its circuit breaker is open, as
/// in Envoy. The instance is reused with its <see cref="Exchange"/>, the state of the request.</summary>
[SuppressMessage("Design", "CA1001", Justification = "Kestrel owns the stream that the body wraps.")]
internal sealed class ForwardAttempt(Exchange exchange, ProxyLimits limits) : HttpTransformer
{
    private static readonly UriCreationOptions Verbatim = new() { DangerousDisablePathAndQueryCanonicalization = true };

    /// <summary>How long a gRPC call or a feed may continue once the service's last task is about to stop. It is not
    /// ended at once, because it may be a short one.</summary>
    private static readonly TimeSpan StreamGrace = TimeSpan.FromSeconds(5);

    private CancellationToken _lastTaskStopping; // cancelled by a planned stop, during which new requests are queued
    private TimedRequestBody? _body;
    private List<Backend>? _tried;
    private long _startedAt;
    private bool _isRepeatable; // the request is idempotent and has no body
    private bool _isSticky;
    private ulong? _stickyHash;
    private HttpRequestMessage? _message;
    private bool _isHalfOpen; // the task's circuit breaker had ejected it, so this attempt tests it (half-open)
    private bool? _countedAsFailed; // null until the attempt has been counted

    public RequestDeadline Deadline { get; } = new(limits.BodyIdleTimeout, exchange.Time);

    public bool IsGrpc { get; private set; }

    public bool HasReadBody => _body?.WasRead == true;

    /// <summary>The task may have received this attempt, even if it ended with a failed connection.</summary>
    public bool WasSent => _isRepeatable && _message is not null && SentRequests.Contains(_message);

    /// <summary>The number of tasks that this request may have crashed or hung.</summary>
    public int SuspectedCrashes { get; private set; }

    public TimeSpan Duration => exchange.Time.GetElapsedTime(_startedAt);

    /// <summary>Set if the response was withheld in favour of a retry on this task.</summary>
    public Backend? RetryBackend { get; private set; }

    /// <summary>The task responded with an error that counts for retries and the circuit breaker.</summary>
    public bool HasServerError { get; private set; }

    /// <summary>The task's response was copied to its end.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>The task has received the whole request, and has not begun to respond.</summary>
    public bool AwaitsResponse => exchange.Status == 0 && _body?.HasEnded != false;

    /// <summary>Counts the outcome for the task's revision. A success may later become a failure, but not the reverse.
    /// Only a request's first attempt counts: a retry may reach another revision, and skew its error rate.</summary>
    public void CountOutcome(bool hasFailed)
    {
        var isNew = _countedAsFailed is null;
        var successBecameFailure = _countedAsFailed == false && hasFailed;
        if (exchange.Attempts > 1 || !(isNew || successBecameFailure))
            return;
        exchange.Upstream!.Counters.CountAttempt(exchange.Backend!.Spec.Revision, isNew, hasFailed);
        _countedAsFailed = hasFailed;
    }

    /// <returns>the task for the first attempt, or null if none is ready</returns>
    public Backend? BeginRequest()
    {
        var request = exchange.Http.Request;
        var method = request.Method;
        var hasBody = exchange.Http.Features.GetRequiredFeature<IHttpRequestBodyDetectionFeature>().CanHaveBody;
        var isIdempotent = HttpMethods.IsGet(method) || HttpMethods.IsHead(method) || HttpMethods.IsOptions(method)
            || HttpMethods.IsPut(method) || HttpMethods.IsDelete(method);
        (_body, _isRepeatable, SuspectedCrashes) = (null, isIdempotent && !hasBody, 0);
        _stickyHash = StickyCookies.Read(exchange);
        IsGrpc = hasBody && HttpProtocol.IsHttp2(request.Protocol) && IsGrpcType(request.ContentType);
        ForwardingHeaders.RemoveForged(exchange);

        // HttpClient silently retries a request without content if its connection closes. A length of 0 prevents that.
        if (hasBody)
            request.Body = _body = new TimedRequestBody(request.Body, Deadline);
        else if (!isIdempotent && !HttpMethods.IsConnect(method))
            request.ContentLength = 0;
        return ChooseFirst(exchange.BeganAt);
    }

    /// <returns>any task, also one that was tried before; null if none is ready</returns>
    public Backend? ChooseFirst(long now)
    {
        _tried = null;
        var (pool, query) = (exchange.Upstream!.Pool, BackendQueryAt(now));
        var sticky = _stickyHash is { } hash ? pool.Sticky(hash, query) : null;
        _isSticky = sticky is not null;
        return sticky ?? pool.Choose(query, evenEjected: true);
    }

    public void StartAttempt(Backend backend)
    {
        (exchange.Backend, RetryBackend, HasServerError, IsComplete, _countedAsFailed) =
            (backend, null, false, false, null);
        var (isFirstAttempt, wasQueued) = (exchange.Attempts++ == 0, exchange.Hold is not null);
        _startedAt = isFirstAttempt && !wasQueued ? exchange.BeganAt : exchange.Time.GetTimestamp();
        (_message, _isHalfOpen) = (null, backend.Breaker.IsEjected);
        backend.Breaker.OnChosen(_startedAt);
        _lastTaskStopping = exchange.Upstream!.Outage;
    }

    /// <summary>Whether there is a task that this request has not tried.</summary>
    public bool HasAlternative()
    {
        (_tried ??= []).Add(exchange.Backend!);
        return exchange.Upstream!.Pool
            .Choose(BackendQueryAt(exchange.Time.GetTimestamp()), evenEjected: true) is not null;
    }

    /// <param name="wasSent">the task may have received the request</param>
    /// <param name="status">the task's response status, or the proxy's own if the task has not responded</param>
    /// <returns>the task for a retry, or null if there must be none</returns>
    public Backend? ChooseRetry(bool wasSent, int status)
    {
        // 502 and 504 suggest a crash, even from a proxy inside the task, unless the task was already ejected.
        if (wasSent && !_isHalfOpen && status is StatusCodes.Status502BadGateway or StatusCodes.Status504GatewayTimeout)
            SuspectedCrashes++;

        var upstream = exchange.Upstream!;
        // A request that seems to crash tasks is retried only once, and only if a healthy task would remain.
        var isExhausted = exchange.Attempts > upstream.Service.Http.Policy.Retries || SuspectedCrashes > 1;
        // A sticky session stays on its task after an error, because no other task has the session's state.
        var cannotResend = HasReadBody || (wasSent && (!_isRepeatable || _isSticky));
        if (isExhausted || cannotResend)
            return null;
        (_tried ??= []).Add(exchange.Backend!);
        var (pool, query) = (upstream.Pool, BackendQueryAt(exchange.Time.GetTimestamp()));
        var next = pool.Choose(query, evenEjected: !wasSent);
        if (next is null || (SuspectedCrashes > 0 && !pool.HasSpare(next, query)))
            return null;

        // A failed connection has put no load on a task, so its retry does not use the retry budget.
        return !wasSent || upstream.Budget.TryRetry() ? next : null;
    }

    public override ValueTask TransformRequestAsync(
        HttpContext httpContext, HttpRequestMessage proxyRequest, string destinationPrefix,
        CancellationToken cancellationToken)
    {
        // The base class only copies the headers, and completes synchronously.
        var copied = base.TransformRequestAsync(httpContext, proxyRequest, destinationPrefix, cancellationToken);
        ForwardingHeaders.Add(exchange, proxyRequest.Headers);

        // Kestrel sends 100 Continue. With Expect, HttpClient would retry if the connection closed before that status.
        if (_body is not null)
            proxyRequest.Headers.Remove("Expect");
        proxyRequest.RequestUri = new Uri(destinationPrefix + exchange.ForwardedTarget, Verbatim);
        _message = proxyRequest;
        return copied;
    }

    public override async ValueTask<bool> TransformResponseAsync(
        HttpContext httpContext, HttpResponseMessage? proxyResponse, CancellationToken cancellationToken)
    {
        Deadline.Stop();
        if (proxyResponse is null)
            return false;
        _message = null; // otherwise, an idle client connection would keep the request's headers in memory
        if (exchange is { Backend.HasServedPlainHttp: false, Route.Policy.UsesBackendTls: false })
            exchange.Backend.HasServedPlainHttp = true;
        var status = (int)proxyResponse.StatusCode;
        HasServerError = status is 500 or 502 or 503 or 504;
        CountOutcome(hasFailed: status >= StatusCodes.Status500InternalServerError);
        if (HasServerError && (RetryBackend = ChooseRetry(wasSent: true, status)) is not null)
            return false;
        MergeEqualLengths(proxyResponse.Content.Headers);
        await base.TransformResponseAsync(httpContext, proxyResponse, cancellationToken);
        var response = httpContext.Response;
        var mayHaveBody = status is not (StatusCodes.Status204NoContent or StatusCodes.Status205ResetContent);
        AdjustHeaders(proxyResponse, response, mayHaveBody);
        var page = exchange.Route?.Rules.Pages?.ForTask(status, httpContext.Request);
        if (page is not null)
            response.Headers.ContentSecurityPolicy = default; // the task's policy could block the page's styles
        exchange.Respond(status);
        if (page is not null)
        {
            await ErrorPages.WriteAsync(response, page);
            return false; // YARP must not copy the task's response body
        }
        var isStream = IsGrpc ? !ReadGrpcStatus(proxyResponse.Headers) : HasBodyOfUnknownLength(response);
        EndStreamWhenLastTaskStops(response, status, isStream);

        // Close the circuit breaker as soon as headers arrive, because the trial request may stream for hours.
        if (!HasServerError && exchange.Backend!.Breaker.IsEjected)
            exchange.Backend.Breaker.RecordSuccess();
        if (isStream)
            await response.Body.FlushAsync(cancellationToken); // sends the headers before the first byte of the body
        return mayHaveBody;
    }

    public override ValueTask TransformResponseTrailersAsync(
        HttpContext httpContext, HttpResponseMessage proxyResponse, CancellationToken cancellationToken)
    {
        IsComplete = true;
        if (IsGrpc)
            ReadGrpcStatus(proxyResponse.TrailingHeaders);
        return base.TransformResponseTrailersAsync(httpContext, proxyResponse, cancellationToken);
    }

    private void AdjustHeaders(HttpResponseMessage proxyResponse, HttpResponse response, bool mayHaveBody)
    {
        // YARP drops the HSTS header, so restore the value that the application sent.
        if (proxyResponse.Headers.NonValidated.TryGetValues("Strict-Transport-Security", out var security))
            response.Headers.StrictTransportSecurity = security.ToString();
        if (!mayHaveBody)
            response.ContentLength = null; // Kestrel would fail the response
        StickyCookies.Update(exchange, exchange.Backend!);
    }

    private void EndStreamWhenLastTaskStops(HttpResponse response, int status, bool isStream)
    {
        if (status == StatusCodes.Status101SwitchingProtocols || (isStream && IsEventStream(response)))
            Deadline.BeginStream(TimeSpan.Zero, _lastTaskStopping);
        else if (isStream && (IsGrpc || IsFeed(response)))
            Deadline.BeginStream(StreamGrace, _lastTaskStopping);
    }

    /// <summary>False for gRPC-Web, which is ordinary HTTP.</summary>
    private static bool IsGrpcType(string? type) =>
        type?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) == true
        && type.AsSpan("application/grpc".Length) is [] or ['+' or ';', ..];

    /// <summary>Kestrel rejects duplicate Content-Length headers, but browsers accept them if they are equal.</summary>
    private static void MergeEqualLengths(HttpContentHeaders headers)
    {
        if (headers.NonValidated.TryGetValues("Content-Length", out var lengths) && lengths.Count > 1
            && lengths.Distinct().ToArray() is [var length] && headers.Remove("Content-Length"))
            headers.TryAddWithoutValidation("Content-Length", length);
    }

    /// <summary>Any other response is expected to end by itself, and gets the task's grace period.</summary>
    private static bool IsFeed(HttpResponse response) =>
        response.ContentType?.Split(';')[0] is "application/x-ndjson" or "multipart/x-mixed-replace"
        && response.Headers.ContentDisposition.Count == 0;

    private static bool IsEventStream(HttpResponse response) =>
        response.ContentType?.StartsWith("text/event-stream", StringComparison.OrdinalIgnoreCase) == true;

    private static bool HasBodyOfUnknownLength(HttpResponse response) =>
        response is { ContentLength: null, StatusCode: >= 200 and not (204 or 205 or 304) }
        && !HttpMethods.IsHead(response.HttpContext.Request.Method)
        && !HttpMethods.IsConnect(response.HttpContext.Request.Method);

    /// <returns>whether grpc-status is present. In the response headers, it means that no body follows.</returns>
    private bool ReadGrpcStatus(HttpHeaders headers)
    {
        if (!headers.NonValidated.TryGetValues("grpc-status", out var values))
            return false;

        var code = values.ToString();
        if (code is "2" or "13" or "14" or "15") // UNKNOWN, INTERNAL, UNAVAILABLE and DATA_LOSS
        {
            HasServerError = true;
            exchange.Fail(StatusCodes.Status500InternalServerError, $"gRPC status {code}");
        }
        return true;
    }

    private BackendQuery BackendQueryAt(long now)
    {
        // sessionAffinity: ClientIP may be set on the service, or on the Kubernetes Service that the client dialled.
        var byClientIp = exchange.Upstream!.Service.BySource || exchange.Alias is { BySource: true };
        var affinity = byClientIp ? StableHash.Of(exchange.Client.Text) : _stickyHash;
        var needsInferredPort = exchange.Port == 0; // the route names no port
        return new BackendQuery(needsInferredPort, _tried, affinity, now) { HasSession = byClientIp && _tried is null };
    }
}
