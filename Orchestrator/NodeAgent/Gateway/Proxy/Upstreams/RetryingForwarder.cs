using System.Net;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Yarp.ReverseProxy.Forwarder;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>Forwards a request of the gateway or the service mesh to one of a service's tasks. As in Envoy, the service
/// is the upstream, and a response from the proxy itself is a local reply. A failed request is retried on another task
/// if that is safe. If the service has a <see cref="HoldPolicy"/>, the proxy holds requests while no task is reachable,
/// as after scaling to zero. <c>exchange.Hold</c> is then the request's place among the held requests.</summary>
internal sealed class RetryingForwarder(IHttpForwarder forwarder, HeldRequests heldRequests)
{
    private const int Http2RefusedStreamCode = 7;

    /// <summary>If a client disconnects after waiting this long, canary analysis counts the task as hanging.</summary>
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromSeconds(1);

    private static readonly ForwarderRequestConfig Http1 = ConfigFor(HttpVersion.Version11);
    private static readonly ForwarderRequestConfig Http2 = ConfigFor(HttpVersion.Version20);

    public HeldRequests Held => heldRequests;

    /// <returns>null if a task's response was sent, or has begun</returns>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<LocalReply?> ForwardAsync(Exchange exchange)
    {
        var (upstream, attempts, http) = (exchange.Upstream!, exchange.Attempt, exchange.Http);
        var holdPolicy = upstream.Service.Http.Hold;
        if (holdPolicy is not null && upstream.EndsIdlePeriod(exchange.BeganAt)) // the first request in a while
            heldRequests.Announce(upstream.Service.Id); // activates the service, in case it was scaled to zero
        if (!upstream.TryEnter()) // the limit of concurrent requests
            return LocalReply.Overloaded;
        try
        {
            upstream.Budget.CountRequest();
            var backend = attempts.BeginRequest(); // null if no task is ready
            var (failure, isHttp2) = (LocalReply.NoTask, UsesHttp2(exchange));
            // Read again: the configuration update that removed the last task may also have enabled holding.
            holdPolicy ??= upstream.Service.Http.Hold;
            var mayHold = holdPolicy is not null;
            while (backend is not null || mayHold) // each pass is one attempt: get a task, send, then end or retry
            {
                backend ??= await WaitForBackendAsync(exchange, holdPolicy!, failure == LocalReply.ConnectFailed);
                if (backend is null)
                    return exchange.Hold?.Rejection ?? LocalReply.TooManyHeld;
                attempts.StartAttempt(backend);
                ForwarderError? error = null; // stays null if the task was removed meanwhile
                try
                {
                    if (backend.Enter() is { } client)
                        error = await SendAsync(exchange, backend, client, isHttp2);
                }
                finally
                {
                    attempts.Deadline.Stop();
                    backend.Leave();
                }
                if (isHttp2 && IsStreamRefused(error, http))
                    return RefuseStream(exchange);
                failure = error is { } sent ? FailureOf(sent, exchange) : LocalReply.ConnectFailed;

                holdPolicy ??= upstream.Service.Http.Hold;
                mayHold = holdPolicy is not null && MayHoldAfter(attempts, failure);
                if (!mayHold || attempts.HasAlternative()) // never eject the task that the request will wait for
                    RecordOutcome(exchange, backend, failure);
                var retriesServerError = attempts.RetryBackend is not null; // the task's 5xx response was withheld
                if (http.Response.HasStarted || (failure is null && !retriesServerError))
                    return EndResponse(exchange, failure);
                backend = PrepareRetry(exchange, failure, mayHold);
            }
            return failure;
        }
        finally
        {
            exchange.Hold?.Release();
            upstream.Leave();
        }
    }

    /// <summary>Service mesh requests have no route. They keep HTTP/2, as callers know the tasks' protocol.</summary>
    private static bool UsesHttp2(Exchange exchange) =>
        exchange.Attempt.IsGrpc || (exchange.Route is null && HttpProtocol.IsHttp2(exchange.Http.Request.Protocol));

    /// <returns>null if too many requests are held, or if the wait has ended without a task</returns>
    private Task<Backend?> WaitForBackendAsync(Exchange exchange, HoldPolicy policy, bool connectFailed)
    {
        exchange.Hold ??= RequestHold.TryBegin(exchange, exchange.Upstream!, heldRequests, policy);
        return exchange.Hold?.WaitAsync(exchange.Attempt.ChooseFirst, connectFailed) ?? Task.FromResult<Backend?>(null);
    }

    /// <summary>Discards the failed response. Returns the task for the next attempt, or null.</summary>
    private static Backend? PrepareRetry(Exchange exchange, LocalReply? failure, bool mayHold)
    {
        var backend = exchange.Attempt.RetryBackend ?? ChooseRetryBackend(exchange.Attempt, failure!);
        if (backend is null && mayHold)
            exchange.Attempts--; // a request that is held after a failed connection does not use up a retry
        exchange.Http.Response.Clear();
        return backend;
    }

    /// <summary>gRPC gets no timeout: a stream may be idle for long, and its client has its own deadline.</summary>
    private ValueTask<ForwarderError> SendAsync(
        Exchange exchange, Backend backend, HttpMessageInvoker client, bool isHttp2)
    {
        var attempts = exchange.Attempt;
        return forwarder.SendAsync(
            exchange.Http, OriginOf(backend, exchange), client, isHttp2 ? Http2 : Http1, attempts,
            attempts.Deadline.Start(attempts.IsGrpc ? null : exchange.Upstream!.Service.Http.Policy.Timeout));
    }

    /// <summary>The caller's library retries a refused stream transparently, as it would without the proxy.</summary>
    private static LocalReply? RefuseStream(Exchange exchange)
    {
        exchange.Fail(StatusCodes.Status503ServiceUnavailable, "the task refused the stream");
        exchange.Http.Features.GetRequiredFeature<IHttpResetFeature>().Reset(Http2RefusedStreamCode);
        return null;
    }

    /// <summary>A failed connection may mean only that the task is not listening yet, or was just removed. A request
    /// that may have crashed a task is never held.</summary>
    private static bool MayHoldAfter(ForwardAttempt attempts, LocalReply? failure) =>
        failure == LocalReply.ConnectFailed && !attempts.HasReadBody && attempts.SuspectedCrashes == 0;

    private static Backend? ChooseRetryBackend(ForwardAttempt attempts, LocalReply failure) =>
        failure.Status >= StatusCodes.Status500InternalServerError
            ? attempts.ChooseRetry(wasSent: failure != LocalReply.ConnectFailed, failure.Status)
            : null;

    private static string OriginOf(Backend backend, Exchange exchange)
    {
        foreach (var target in backend.Spec.Targets)
            if (exchange.Route?.Spec is { } route && route.Host == target.Host && route.Path == target.Path)
                return backend.OriginOf(target.Port, target.UsesTls);
        var port = exchange.Port > 0 ? exchange.Port : backend.Spec.HttpPort;
        return backend.OriginOf(port, exchange.Route is { Policy.UsesBackendTls: true });
    }

    /// <summary>Without an activity timeout, which would close idle WebSockets and event streams.</summary>
    private static ForwarderRequestConfig ConfigFor(Version version) => new()
    {
        Version = version,
        VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        ActivityTimeout = Timeout.InfiniteTimeSpan,
    };

    /// <returns>null if the forwarding has not failed. An error status from the task is not such a failure</returns>
    private static LocalReply? FailureOf(ForwarderError error, Exchange exchange)
    {
        // A task may respond without reading the request, and either side may end a WebSocket by disconnecting.
        if (exchange.Attempt.IsComplete || error is ForwarderError.None
            or (>= ForwarderError.UpgradeRequestCanceled and <= ForwarderError.UpgradeResponseDestination))
            return null;
        if (exchange.Attempt.Deadline is { HasExpired: true, IsStreaming: true })
            return null;
        if (exchange.Attempt.Deadline is { HasExpired: true } deadline)
            return deadline.WaitsForClient ? LocalReply.BodyTimeout : LocalReply.Timeout;
        return error switch
        {
            ForwarderError.RequestCanceled or ForwarderError.RequestBodyCanceled or ForwarderError.ResponseBodyCanceled
                or ForwarderError.ResponseBodyClient => LocalReply.ClientClosed,
            ForwarderError.RequestBodyClient => LocalReply.InvalidBody,
            ForwarderError.RequestCreation => LocalReply.InvalidTarget,
            ForwarderError.Request when TlsMismatch(exchange) is { } mismatch => mismatch,
            ForwarderError.Request when exchange.Attempt.WasSent => LocalReply.InvalidResponse,
            ForwarderError.Request when exchange.Http.GetForwarderErrorFeature()?.Exception
                is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError }
                or ObjectDisposedException => LocalReply.ConnectFailed,
            _ => LocalReply.InvalidResponse,
        };
    }

    /// <summary>A TLS server reacts to plain HTTP with an alert, or just closes the connection.</summary>
    private static LocalReply? TlsMismatch(Exchange exchange)
    {
        if (exchange.Http.GetForwarderErrorFeature()?.Exception is not HttpRequestException exception
            || exception.HttpRequestError == HttpRequestError.ConnectionError)
            return null;
        if (exception.HttpRequestError == HttpRequestError.SecureConnectionError)
            return LocalReply.HandshakeFailed;
        var mayExpectTls = exchange is { Route.Policy.UsesBackendTls: false, Backend.HasServedPlainHttp: false };
        return mayExpectTls ? LocalReply.NotPlainHttp : null;
    }

    /// <summary>Updates the task's circuit breaker. A failure that the client caused does not count.</summary>
    private static void RecordOutcome(Exchange exchange, Backend backend, LocalReply? failure)
    {
        var (upstream, attempts) = (exchange.Upstream!, exchange.Attempt);
        var hasFailed = attempts.HasServerError || failure?.Status >= StatusCodes.Status500InternalServerError;
        var isAbandoned = failure == LocalReply.ClientClosed && attempts.AwaitsResponse
            && attempts.Duration >= AbandonedAfter;
        if (hasFailed || isAbandoned)
            attempts.CountOutcome(hasFailed: true);
        if (hasFailed)
            upstream.Pool.RecordFailure(backend, upstream.Service.Http.Policy,
                failure == LocalReply.ConnectFailed, exchange.Time.GetTimestamp());
        else if (exchange.Status != 0 && !backend.Breaker.IsEjected)
            backend.Breaker.RecordSuccess();
    }

    /// <summary>Detects a refused stream or GOAWAY: HttpClient resends, and YARP throws on the consumed body.</summary>
    private static bool IsStreamRefused(ForwarderError? error, HttpContext http) =>
        error == ForwarderError.Request && http.GetForwarderErrorFeature()?.Exception?.GetBaseException()
            is InvalidOperationException and not ObjectDisposedException;

    private static LocalReply? EndResponse(Exchange exchange, LocalReply? failure)
    {
        if (failure?.Status >= StatusCodes.Status500InternalServerError)
            exchange.Fail(failure.Status, "the task's response was cut short");
        return null;
    }
}
