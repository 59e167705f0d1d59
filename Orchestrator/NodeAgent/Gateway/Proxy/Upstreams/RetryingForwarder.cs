using System.Net;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Yarp.ReverseProxy.Forwarder;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>Forwards a request of the gateway or the service mesh to one of a service's tasks. As in Envoy, the service
/// is the upstream, a task is a backend, and a response from the proxy itself is a local reply. A failed request is
/// retried on another task if that is safe. If the service has a <see cref="HoldPolicy"/>, the proxy holds (queues)
/// requests while no task is reachable, as after scaling to zero.</summary>
internal sealed class RetryingForwarder(IHttpForwarder forwarder, HeldRequests heldRequests)
{
    private const int Http2RefusedStreamCode = 7;

    private static readonly ForwarderRequestConfig Http1 = ConfigFor(HttpVersion.Version11);
    private static readonly ForwarderRequestConfig Http2 = ConfigFor(HttpVersion.Version20);

    public HeldRequests Held => heldRequests;

    /// <returns>the local reply to send; null if a task's response was sent, or has begun</returns>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<LocalReply?> ForwardAsync(Exchange exchange)
    {
        var upstream = exchange.Upstream!;
        if (exchange.HoldPolicy is not null && upstream.EndsIdlePeriod(exchange.BeganAt))
            heldRequests.Announce(upstream.Service.Id); // activates the service, in case it was scaled to zero
        if (!upstream.TryEnter()) // the limit of concurrent requests
            return LocalReply.Overloaded;
        try
        {
            var next = BeginRequest(exchange);
            while (!next.IsFinished)
            {
                var backend = next.Backend ?? await HoldAsync(exchange);
                if (backend is null)
                    return exchange.Hold?.Rejection ?? LocalReply.TooManyHeld;
                exchange.Attempt.Start(backend);
                ForwarderError? result = null; // stays null if the task was removed meanwhile
                try
                {
                    if (backend.Enter() is { } client)
                        result = await SendAsync(exchange, backend, client);
                }
                finally
                {
                    exchange.Outgoing.Deadline.Stop();
                    backend.Leave();
                }
                next = EndAttempt(exchange, result);
            }
            return next.Reply;
        }
        finally
        {
            exchange.Hold?.Release();
            upstream.Leave();
        }
    }

    private static NextStep BeginRequest(Exchange exchange)
    {
        exchange.Upstream!.Budget.CountRequest();
        exchange.Outgoing.Begin();
        var backend = exchange.Selector.BeginRequest();
        // Read after the choice: the configuration update that removed the last task may also have enabled holding.
        var mayHold = exchange.HoldPolicy is not null;
        if (backend is not null)
            return NextStep.SendTo(backend);
        return mayHold ? NextStep.Hold : NextStep.Finish(LocalReply.NoTask);
    }

    /// <returns>a task once one is ready; null if too many requests are held, or if the wait has ended first</returns>
    private Task<Backend?> HoldAsync(Exchange exchange)
    {
        var wasRefused = exchange.Backend is not null; // after an attempt, only a failed connection leads to a hold
        exchange.Hold ??= RequestHold.TryBegin(exchange, exchange.Upstream!, heldRequests, exchange.HoldPolicy!);
        return exchange.Hold?.WaitAsync(exchange.Selector.ChooseFirst, wasRefused) ?? Task.FromResult<Backend?>(null);
    }

    /// <summary>gRPC gets no timeout: a stream may be idle for long, and its client has its own deadline.</summary>
    private ValueTask<ForwarderError> SendAsync(Exchange exchange, Backend backend, HttpMessageInvoker client)
    {
        var request = exchange.Outgoing;
        return forwarder.SendAsync(
            exchange.Http, OriginOf(backend, exchange), client, request.UsesHttp2 ? Http2 : Http1, exchange.Attempt,
            request.Deadline.Start(request.IsGrpc ? null : exchange.Upstream!.Service.Http.Policy.Timeout));
    }

    private static NextStep EndAttempt(Exchange exchange, ForwarderError? result)
    {
        if (ForwardFailures.IsStreamRefused(result, exchange))
            return RefuseStream(exchange);
        var failure = result is null ? LocalReply.ConnectFailed : ForwardFailures.ReplyFor(result.Value, exchange);
        var mayHold = exchange.HoldPolicy is not null && IsSafeToHold(exchange, failure);
        var waitsForSameTask = mayHold && !exchange.Selector.HasAlternative();
        if (!waitsForSameTask) // otherwise the circuit breaker could eject the task that the request will wait for
            exchange.Attempt.RecordOutcome(failure);

        if (exchange.Http.Response.HasStarted)
            return EndResponse(exchange, failure);
        if (exchange.Attempt.RetryBackend is { } retry) // the task's 5xx response was withheld
        {
            exchange.Http.Response.Clear();
            return NextStep.SendTo(retry);
        }
        return failure is null ? NextStep.Finish(reply: null) : AfterFailure(exchange, failure, mayHold);
    }

    /// <summary>Discards the failed response. Prefers a retry on another task to holding the request.</summary>
    private static NextStep AfterFailure(Exchange exchange, LocalReply failure, bool mayHold)
    {
        var wasSent = failure != LocalReply.ConnectFailed;
        var retry = failure.IsServerError ? exchange.Selector.ChooseRetry(wasSent, failure.Status) : null;
        exchange.Http.Response.Clear();
        if (retry is not null)
            return NextStep.SendTo(retry);
        if (!mayHold)
            return NextStep.Finish(failure);
        exchange.AttemptCount--; // a request that is held after a failed connection does not use up a retry
        return NextStep.Hold;
    }

    /// <summary>A failed connection may mean only that the task is not listening yet, or was just removed. A request
    /// that may have crashed a task is never held.</summary>
    private static bool IsSafeToHold(Exchange exchange, LocalReply? failure) =>
        failure == LocalReply.ConnectFailed && !exchange.Outgoing.HasReadBody && !exchange.Selector.SuspectsCrash;

    /// <summary>The caller's library retries a refused stream transparently, as it would without the proxy.</summary>
    private static NextStep RefuseStream(Exchange exchange)
    {
        exchange.Fail(StatusCodes.Status503ServiceUnavailable, "the task refused the stream");
        exchange.Http.Features.GetRequiredFeature<IHttpResetFeature>().Reset(Http2RefusedStreamCode);
        return NextStep.Finish(reply: null);
    }

    private static NextStep EndResponse(Exchange exchange, LocalReply? failure)
    {
        if (failure is { IsServerError: true })
            exchange.Fail(failure.Status, "the task's response was cut short");
        return NextStep.Finish(reply: null);
    }

    private static string OriginOf(Backend backend, Exchange exchange)
    {
        var port = exchange.Port > 0 ? exchange.Port : backend.Spec.HttpPort;
        return backend.OriginOf(port, exchange.BackendRoute is { Policy.UsesBackendTls: true });
    }

    /// <summary>Without an activity timeout, which would close idle WebSockets and event streams.</summary>
    private static ForwarderRequestConfig ConfigFor(Version version) => new()
    {
        Version = version,
        VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        ActivityTimeout = Timeout.InfiniteTimeSpan,
    };

    /// <summary>What happens next to a request: it is sent to a task, is held until one is ready, or ends.</summary>
    private readonly record struct NextStep(bool IsFinished, Backend? Backend, LocalReply? Reply)
    {
        public static NextStep Hold => new(IsFinished: false, Backend: null, Reply: null);

        public static NextStep SendTo(Backend backend) => new(IsFinished: false, backend, Reply: null);

        public static NextStep Finish(LocalReply? reply) => new(IsFinished: true, Backend: null, reply);
    }
}
