using System.Diagnostics.CodeAnalysis;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>
/// The timeouts of a proxied request until the response begins, like nginx's client_body_timeout while the client sends
/// the body, and proxy_read_timeout for the task (the upstream). An upload may take any time as long as it progresses.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A stopped timer holds no resource.")]
internal sealed class RequestDeadline(TimeSpan clientTimeout, TimeProvider time)
{
    private readonly Lock _gate = new();
    private CancellationTokenSource _source = new(Timeout.InfiniteTimeSpan, time);
    private TimeSpan _taskTimeout;
    private bool _isRunning;
    private CancellationTokenRegistration _outage;
    private TimeSpan _streamGrace;

    public bool HasExpired => _source.IsCancellationRequested;

    /// <summary>Whether the client's timeout is running. After expiry, it tells which timeout expired.</summary>
    public bool WaitsForClient { get; private set; }

    /// <summary>The response has begun, so the deadline expires only if the service loses all its tasks.</summary>
    public bool IsStreaming { get; private set; }

    /// <param name="taskTimeout">zero disables the task's timeout; null disables the client's timeout too</param>
    public CancellationToken Start(TimeSpan? taskTimeout)
    {
        if (!_source.TryReset())
            _source = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        _taskTimeout = taskTimeout > TimeSpan.Zero ? taskTimeout.Value : Timeout.InfiniteTimeSpan;
        (_isRunning, IsStreaming) = (taskTimeout is not null, false);
        WaitFor(client: false);
        return _source.Token;
    }

    public void WaitFor(bool client)
    {
        lock (_gate)
        {
            if (!_isRunning || HasExpired)
                return;
            WaitsForClient = client;
            _source.CancelAfter(client ? clientTimeout : _taskTimeout);
        }
    }

    /// <summary>Ends a possibly endless response <paramref name="grace"/> after the service loses its tasks.</summary>
    public void BeginStream(TimeSpan grace, CancellationToken outage)
    {
        (_streamGrace, IsStreaming) = (grace, true);
        _outage = outage.UnsafeRegister(static state => ((RequestDeadline)state!).EndStream(), this);
    }

    public void Stop()
    {
        _outage.Dispose();
        lock (_gate)
        {
            if (_isRunning || IsStreaming)
                _source.CancelAfter(Timeout.InfiniteTimeSpan);
            _isRunning = false;
        }
    }

    private void EndStream() => _source.CancelAfter(_streamGrace);
}
