using System.Diagnostics.CodeAnalysis;
using System.Net;
using Orchestrator.NodeAgent.Gateway.Proxy.Reporting;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>The proxy's state for one service (backends, limits, counters), kept across config changes.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A token source without a timer holds no resource.")]
internal sealed class Upstream(ProxyService service, TimeProvider time)
{
    private volatile ProxyService _service = service;
    private volatile BackendPool _pool = BackendPool.Empty;
    private volatile ClientRateLimiter? _rates;
    private volatile bool _isClosed;
    private volatile CancellationTokenSource _lastTaskStopping = new();
    private TaskCompletionSource? _changed;
    private long _idleAt = long.MinValue;
    private int _inFlight;
    private long _arrivals; // includes rejected requests, although it is reported as Admitted

    public ProxyService Service => _service;

    public BackendPool Pool => _pool;

    public RetryBudget Budget { get; } = new();

    public UpstreamCounters Counters { get; } = new(service.Id);

    public RouteFailures Failures { get; } = new(time);

    public ErrorRate ErrorRate { get; } = new(time);

    public ServiceLoad Load => new()
    {
        Service = _service.Id, InFlight = Volatile.Read(ref _inFlight), Admitted = Interlocked.Read(ref _arrivals),
        Responses = Counters.Requests().Aggregate(
            new RequestCounters { Service = _service.Id, Caller = "" }, RequestSums.Plus),
    };

    /// <summary>The service has left the configuration.</summary>
    public bool IsClosed => _isClosed;

    /// <summary>Cancelled to end open streams when the service's last task is being replaced or suspended.</summary>
    public CancellationToken LastTaskStopping => _lastTaskStopping.Token;

    /// <summary>Completes with the next configuration.</summary>
    public Task NextChange
    {
        get
        {
            var created = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return (Interlocked.CompareExchange(ref _changed, created, null) ?? created).Task;
        }
    }

    /// <param name="source">see <see cref="ProxyConfig.SourceAddress"/></param>
    public void Update(ProxyService next, IPAddress? source)
    {
        var policy = next.Http.Policy;
        if (_rates?.Rate != (policy.RateLimit, policy.RatePeriod))
            _rates = policy.RateLimit > 0 ? new ClientRateLimiter(policy.RateLimit, policy.RatePeriod, time) : null;
        if (!next.Tasks.IsEmpty && _lastTaskStopping.IsCancellationRequested)
            _lastTaskStopping = new CancellationTokenSource();
        if (next.Tasks.Any(task => _pool.Find(task, source)?.Spec.HttpPort != task.HttpPort)
            || !next.Http.Routes.SequenceEqual(_service.Http.Routes))
            Failures.Clear(); // earlier failures do not apply to a new task or port
        ReplacePool(next, source);
        if (next is { Tasks.IsEmpty: true, Http.Hold.IsInterrupted: true })
            _lastTaskStopping.Cancel();
        Interlocked.Exchange(ref _changed, null)?.SetResult();
    }

    private void ReplacePool(ProxyService next, IPAddress? source)
    {
        // Http.Hold is the policy for queueing requests while no task is ready. A request that finds the pool empty
        // must see that policy, so it is set before the pool changes, and removed only afterwards.
        if (next.Http.Hold is not null)
            _service = next;
        var before = _pool;
        var backends = next.Tasks.Select(
            task => before.Find(task, source) ?? new Backend(task.Id, IPAddress.Parse(task.Address), source, time));
        _pool = new BackendPool([.. backends], next, time.GetTimestamp());
        _service = next;
        before.CloseExcept(_pool);
    }

    public void Close()
    {
        var before = _pool;
        (_pool, _isClosed) = (BackendPool.Empty, true);
        before.CloseExcept(_pool);
        Interlocked.Exchange(ref _changed, null)?.SetResult();
    }

    /// <summary>Records a request. True if the service was idle for <see cref="HoldPolicy.QuietTime"/>.</summary>
    public bool EndsIdlePeriod(long now) => Interlocked.Exchange(
        ref _idleAt, now + (long)(HoldPolicy.QuietTime.TotalSeconds * time.TimestampFrequency)) <= now;

    /// <returns>null if the request is within the limit</returns>
    public LocalReply? LimitRate(string client, long now) =>
        _rates?.Take(client, now) is { } wait ? LocalReply.RateLimited(wait) : null;

    /// <summary>Applies the limit of concurrent requests. After true, call <see cref="Leave"/>.</summary>
    public bool TryEnter()
    {
        Interlocked.Increment(ref _arrivals);
        var max = _service.Http.Policy.MaxRequests;
        if (Interlocked.Increment(ref _inFlight) <= max || max == 0)
            return true;
        Leave();
        return false;
    }

    public void RecordFailure(Backend backend, bool isUnreachable) =>
        _pool.RecordFailure(backend, _service.Http.Policy, isUnreachable, time.GetTimestamp());

    public void Leave() => Interlocked.Decrement(ref _inFlight);
}
