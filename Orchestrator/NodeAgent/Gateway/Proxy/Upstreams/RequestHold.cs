using Microsoft.AspNetCore.Http.Features;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>A request that waits for a ready task. It counts toward the limits until its response begins.</summary>
internal sealed class RequestHold(Exchange exchange, Upstream upstream, HeldRequests held, TimeSpan timeout, long bytes)
{
    /// <summary>The body is not read, so Kestrel buffers at most an HTTP/2 stream's window; less for HTTP/1.</summary>
    public const int MaxBufferedBytes = 768 * 1024;

    /// <summary>The pause between connection attempts to a task that does not listen yet.</summary>
    public static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(50);

    /// <summary>Added for each other held request, so that a proxy tries at most 5,000 connections a second.</summary>
    private static readonly TimeSpan PausePerRequest = TimeSpan.FromMilliseconds(0.2);

    /// <summary>Polling is needed, because no event signals that <see cref="Backend.IsSuspended"/> expired.</summary>
    private static readonly TimeSpan SuspensionPoll = TimeSpan.FromSeconds(1);

    private readonly long _began = exchange.Time.GetTimestamp();
    private bool _isReleased;

    /// <summary>Why <see cref="WaitAsync"/> returned no task.</summary>
    public LocalReply Rejection
    {
        get
        {
            if (exchange.Http.RequestAborted.IsCancellationRequested)
                return LocalReply.ClientClosed;
            return upstream.IsClosed ? LocalReply.NoTask : LocalReply.HoldTimeout;
        }
    }

    /// <returns>null if a limit is reached</returns>
    public static RequestHold? TryBegin(Exchange exchange, Upstream upstream, HeldRequests held, HoldPolicy policy)
    {
        var bytes = exchange.Http.Features.GetRequiredFeature<IHttpRequestBodyDetectionFeature>().CanHaveBody
            ? Math.Min(exchange.Http.Request.ContentLength ?? MaxBufferedBytes, MaxBufferedBytes)
            : 0;
        return held.TryAdd(upstream.Service.Id, policy, bytes)
            ? new RequestHold(exchange, upstream, held, policy.Timeout, bytes)
            : null;
    }

    /// <param name="choose">receives the current timestamp</param>
    /// <param name="wasRefused">the last connection failed, so the current tasks are retried after a pause</param>
    public async Task<Backend?> WaitAsync(Func<long, Backend?> choose, bool wasRefused)
    {
        var aborted = exchange.Http.RequestAborted;
        for (var mustPause = wasRefused; ; mustPause = false)
        {
            // Read before the choice, so that a change in between is not missed.
            var changed = upstream.NextChange;
            if (upstream.IsClosed || aborted.IsCancellationRequested)
                return null;
            if (!mustPause && choose(exchange.Time.GetTimestamp()) is { } backend)
                return backend;
            var left = timeout - exchange.Time.GetElapsedTime(_began);
            if (left <= TimeSpan.Zero)
                return null;
            var pause = upstream.Service.Tasks.Any(task => task.IsSuspended) ? SuspensionPoll : left;
            if (mustPause)
                pause = RetryPause + (PausePerRequest * (held.Count - 1));
            await changed.WaitAsync(TimeSpans.Min(pause, left), exchange.Time, aborted)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public void Release()
    {
        if (!_isReleased)
            held.Remove(upstream.Service.Id, bytes);
        _isReleased = true;
    }
}
