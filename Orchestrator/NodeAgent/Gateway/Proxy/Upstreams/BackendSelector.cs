using Microsoft.AspNetCore.Http;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>Chooses the task (backend) for each attempt of one proxied request, and decides whether a retry is safe. As
/// in Envoy, a task is ejected from load balancing while its circuit breaker is open.</summary>
internal sealed class BackendSelector(Exchange exchange)
{
    private List<Backend>? _failed; // the tasks that have failed this request; null before the first failure
    private ulong? _stickyHash; // names a task in the request's session cookie
    private bool _isSticky; // that task was chosen
    private int _suspectedCrashes;

    /// <summary>The request may have crashed or hung a task.</summary>
    public bool SuspectsCrash => _suspectedCrashes > 0;

    /// <returns>the task for the first attempt of the exchange's current request, or null if none is ready</returns>
    public Backend? BeginRequest()
    {
        (_stickyHash, _suspectedCrashes) = (StickyCookies.Read(exchange), 0);
        return ChooseFirst(exchange.BeganAt);
    }

    /// <returns>any task, also one that has failed this request before; null if none is ready</returns>
    public Backend? ChooseFirst(long now)
    {
        _failed = null;
        var (pool, query) = (exchange.Upstream!.Pool, QueryAt(now));
        var sticky = _stickyHash is { } hash ? pool.Sticky(hash, query) : null;
        _isSticky = sticky is not null;
        return sticky ?? pool.Choose(query, evenEjected: true);
    }

    /// <summary>After a failed attempt: whether there is a task that has not failed this request.</summary>
    public bool HasAlternative()
    {
        MarkBackendFailed();
        return exchange.Upstream!.Pool.Choose(QueryAt(exchange.Time.GetTimestamp()), evenEjected: true) is not null;
    }

    /// <param name="wasSent">the task may have received the request</param>
    /// <param name="status">the task's response status, or the proxy's own if the task has not responded</param>
    /// <returns>the task for a retry, or null if there must be none</returns>
    public Backend? ChooseRetry(bool wasSent, int status)
    {
        // 502 and 504 suggest a crash, even from a proxy inside the task, unless the task was failing before.
        var isGatewayError = status is StatusCodes.Status502BadGateway or StatusCodes.Status504GatewayTimeout;
        if (wasSent && isGatewayError && !exchange.Attempt.IsTrial)
            _suspectedCrashes++;

        var (upstream, request) = (exchange.Upstream!, exchange.Outgoing);
        // A request that seems to crash tasks is retried only once, and only if a healthy task would remain.
        var isExhausted = exchange.AttemptCount > upstream.Service.Http.Policy.Retries || _suspectedCrashes > 1;
        // A sticky session stays on its task after an error, because no other task has the session's state.
        var mayResend = request.IsRepeatable && !_isSticky;
        if (isExhausted || request.HasReadBody || (wasSent && !mayResend))
            return null;
        MarkBackendFailed();
        var (pool, query) = (upstream.Pool, QueryAt(exchange.Time.GetTimestamp()));
        var next = pool.Choose(query, evenEjected: !wasSent);
        if (next is null || (SuspectsCrash && !pool.HasSpare(next, query)))
            return null;

        // A failed connection has put no load on a task, so its retry does not use the retry budget.
        return !wasSent || upstream.Budget.TryRetry() ? next : null;
    }

    private void MarkBackendFailed() => (_failed ??= []).Add(exchange.Backend!);

    private BackendQuery QueryAt(long now)
    {
        // sessionAffinity: ClientIP may be set on the service, or on the Kubernetes Service that the client dialled.
        var byClientIp = exchange.Upstream!.Service.BySource || exchange.Alias is { BySource: true };
        var affinity = byClientIp ? StableHash.Of(exchange.Client.Text) : _stickyHash;
        var needsInferredPort = exchange.Port == 0; // the route names no port
        return new(needsInferredPort, _failed, affinity, now)
        {
            HasSession = byClientIp && _failed is null, Revisions = exchange.Revisions,
        };
    }
}
