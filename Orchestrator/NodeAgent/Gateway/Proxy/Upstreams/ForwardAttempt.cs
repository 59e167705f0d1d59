using System.Net.Http.Headers;
using Microsoft.AspNetCore.Http;
using Yarp.ReverseProxy.Forwarder;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>One attempt to forward a request to a task (backend). It builds the messages for YARP, and withholds an
/// error response if another task is to be tried. The calls are <see cref="Start"/>, which resets all state, then
/// YARP's three Transform methods as far as the attempt gets, and then <see cref="RecordOutcome"/>.</summary>
/// <remarks>The outcome is recorded twice. The task's circuit breaker counts only task faults: the statuses 500, 502,
/// 503 and 504, gRPC server errors, and failures to get a response. Canary analysis, which compares the error rates of
/// revisions, also counts any other 5xx status, and a task that hangs.</remarks>
internal sealed class ForwardAttempt(Exchange exchange) : HttpTransformer
{
    private static readonly UriCreationOptions Verbatim = new() { DangerousDisablePathAndQueryCanonicalization = true };

    /// <summary>How long a gRPC call, or a stream of JSON lines or images (a feed), may continue once the service's
    /// last task is about to stop. It is not ended at once, because it may be a short one.</summary>
    private static readonly TimeSpan StreamGrace = TimeSpan.FromSeconds(5);

    /// <summary>If a client disconnects after waiting this long, canary analysis counts the task as hanging.</summary>
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromSeconds(1);

    private long _startedAt;
    private CancellationToken _lastTaskStopping;
    private HttpRequestMessage? _message;
    private bool _reportsFault; // the task's response has one of the statuses that count as a task fault
    private CanaryCount _counted;

    private enum CanaryCount { None, Success, Failure }

    /// <summary>The task's circuit breaker had ejected it from load balancing, so this attempt tests it.</summary>
    public bool IsTrial { get; private set; }

    /// <summary>An idempotent request without a body was written to the task. If it crashes the task, HttpClient
    /// resends it silently and reports only "connection refused". It resends no other requests.</summary>
    public bool WasSent => exchange.Outgoing.IsRepeatable && _message is not null && SentRequests.Contains(_message);

    /// <summary>Set if the response was withheld in favour of a retry on this other task.</summary>
    public Backend? RetryBackend { get; private set; }

    /// <summary>The task's response was copied to its end.</summary>
    public bool IsComplete { get; private set; }

    public void Start(Backend backend)
    {
        var beginsWithRequest = exchange.AttemptCount == 0 && exchange.Hold is null; // neither retried nor queued
        exchange.AttemptCount++;
        exchange.DirectTo(backend);
        (_message, _reportsFault, _counted, RetryBackend, IsComplete) = (null, false, CanaryCount.None, null, false);
        _startedAt = beginsWithRequest ? exchange.BeganAt : exchange.Time.GetTimestamp();
        IsTrial = backend.Breaker.IsEjected;
        backend.Breaker.OnChosen(_startedAt);
        _lastTaskStopping = exchange.Upstream!.LastTaskStopping;
    }

    public override ValueTask TransformRequestAsync(
        HttpContext httpContext, HttpRequestMessage proxyRequest, string destinationPrefix,
        CancellationToken cancellationToken)
    {
        // The base class only copies the headers, and completes synchronously.
        var copied = base.TransformRequestAsync(httpContext, proxyRequest, destinationPrefix, cancellationToken);
        ForwardingHeaders.Add(exchange, proxyRequest.Headers);

        // Kestrel sends 100 Continue. With Expect, HttpClient would retry if the connection closed before that status.
        if (exchange.Outgoing.Body is not null)
            proxyRequest.Headers.Remove("Expect");
        proxyRequest.RequestUri = new Uri(destinationPrefix + exchange.ForwardedTarget, Verbatim);
        _message = proxyRequest;
        return copied;
    }

    /// <returns>whether YARP is to copy the body of the task's response</returns>
    public override async ValueTask<bool> TransformResponseAsync(
        HttpContext httpContext, HttpResponseMessage? proxyResponse, CancellationToken cancellationToken)
    {
        exchange.Outgoing.Deadline.Stop();
        if (proxyResponse is null)
            return false;
        var (response, status) = (httpContext.Response, (int)proxyResponse.StatusCode);
        OnStatusReceived(status);
        if (RetryBackend is not null)
            return false;

        TaskResponses.MergeEqualLengths(proxyResponse.Content.Headers);
        await base.TransformResponseAsync(httpContext, proxyResponse, cancellationToken);
        TaskResponses.RepairCopiedHeaders(proxyResponse, response);
        StickyCookies.Update(exchange, exchange.Backend!);
        if (exchange.Route?.Rules.Pages?.ForTask(status, httpContext.Request) is { } errorPage)
        {
            response.Headers.ContentSecurityPolicy = default; // the task's policy could block the page's styles
            exchange.Respond(status);
            await ErrorPages.WriteAsync(response, errorPage);
            return false;
        }
        exchange.Respond(status);
        await BeginBodyAsync(proxyResponse, response, cancellationToken);
        return TaskResponses.MayHaveBody(status);
    }

    public override ValueTask TransformResponseTrailersAsync(
        HttpContext httpContext, HttpResponseMessage proxyResponse, CancellationToken cancellationToken)
    {
        IsComplete = true;
        if (exchange.Outgoing.IsGrpc)
            ReadGrpcStatus(proxyResponse.TrailingHeaders);
        return base.TransformResponseTrailersAsync(httpContext, proxyResponse, cancellationToken);
    }

    /// <summary>Updates the canary counts and the circuit breaker. A client's error is no task fault.</summary>
    public void RecordOutcome(LocalReply? failure)
    {
        var (upstream, backend) = (exchange.Upstream!, exchange.Backend!);
        var isTaskFault = _reportsFault || failure is { IsServerError: true };
        if (isTaskFault || (failure == LocalReply.ClientClosed && SeemsToHang()))
            CountForCanary(hasFailed: true);
        if (isTaskFault)
            upstream.RecordFailure(backend, isUnreachable: failure == LocalReply.ConnectFailed);
        else if (exchange.Status != 0 && !backend.Breaker.IsEjected)
            backend.Breaker.RecordSuccess(); // only resets the failure count; BeginBodyAsync ends an ejection
    }

    /// <summary>The task has received the whole request, and has not begun to respond for a while.</summary>
    private bool SeemsToHang() => exchange.Status == 0 && exchange.Outgoing.Body is null or { HasEnded: true }
        && exchange.Time.GetElapsedTime(_startedAt) >= AbandonedAfter;

    private void OnStatusReceived(int status)
    {
        _message = null; // otherwise, an idle client connection would keep the request's headers in memory
        if (exchange is { Backend.HasServedPlainHttp: false, BackendRoute.Policy.UsesBackendTls: false })
            exchange.Backend.HasServedPlainHttp = true;
        _reportsFault = status is 500 or 502 or 503 or 504;
        CountForCanary(hasFailed: status >= StatusCodes.Status500InternalServerError);
        if (_reportsFault)
            RetryBackend = exchange.Selector.ChooseRetry(wasSent: true, status);
    }

    private Task BeginBodyAsync(HttpResponseMessage fromTask, HttpResponse toClient, CancellationToken ct)
    {
        var (request, breaker) = (exchange.Outgoing, exchange.Backend!.Breaker);
        var isWebSocket = (int)fromTask.StatusCode == StatusCodes.Status101SwitchingProtocols;
        var isStream = // a body of unknown length follows
            request.IsGrpc ? !ReadGrpcStatus(fromTask.Headers) : TaskResponses.HasBodyOfUnknownLength(toClient);
        // A possibly endless body must end when the service's last task is about to stop: WebSockets and server-sent
        // events at once, gRPC calls and feeds a little later. Any other body gets the task's stop grace period.
        if (isWebSocket || (isStream && TaskResponses.IsEventStream(toClient)))
            request.Deadline.BeginStream(TimeSpan.Zero, _lastTaskStopping);
        else if (isStream && (request.IsGrpc || TaskResponses.IsFeed(toClient)))
            request.Deadline.BeginStream(StreamGrace, _lastTaskStopping);

        // End an ejection as soon as good headers arrive, because the trial request may stream for hours.
        if (!_reportsFault && breaker.IsEjected)
            breaker.RecordSuccess();
        // The flush sends the headers before the first byte of the body.
        return isStream ? toClient.Body.FlushAsync(ct) : Task.CompletedTask;
    }

    /// <returns>whether grpc-status is present. In the response headers, it means that no body follows.</returns>
    private bool ReadGrpcStatus(HttpHeaders headers)
    {
        if (!headers.NonValidated.TryGetValues("grpc-status", out var values))
            return false;

        var code = values.ToString();
        if (code is "2" or "13" or "14" or "15") // UNKNOWN, INTERNAL, UNAVAILABLE and DATA_LOSS
        {
            _reportsFault = true;
            exchange.Fail(StatusCodes.Status500InternalServerError, $"gRPC status {code}");
        }
        return true;
    }

    /// <summary>Counts the outcome for the task's revision. A success may later become a failure, but not the reverse.
    /// Only a request's first attempt counts: a retry may reach another revision, and skew its error rate.</summary>
    private void CountForCanary(bool hasFailed)
    {
        var isNew = _counted == CanaryCount.None;
        var successBecameFailure = _counted == CanaryCount.Success && hasFailed;
        if (exchange.AttemptCount > 1 || !(isNew || successBecameFailure))
            return;
        exchange.Upstream!.Counters.CountAttempt(exchange.Backend!.Spec.Revision, isNew, hasFailed);
        _counted = hasFailed ? CanaryCount.Failure : CanaryCount.Success;
    }
}
