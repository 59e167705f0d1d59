using System.Diagnostics.CodeAnalysis;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>
/// Limits each wait of an attempt until the response begins: for the client while it sends the body, otherwise for the
/// task. An upload may therefore take any time as long as it progresses.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A stopped timer holds no resource.")]
internal sealed class RequestDeadline(TimeSpan clientTimeout, TimeProvider time)
{
    private readonly Lock _gate = new();
    private CancellationTokenSource _source = new(Timeout.InfiniteTimeSpan, time);
    private TimeSpan _taskTimeout;
    private bool _isRunning;

    public bool HasExpired => _source.IsCancellationRequested;

    /// <summary>Stays as it was when the deadline expired.</summary>
    public bool WaitsForClient { get; private set; }

    /// <param name="taskTimeout">zero for none</param>
    public CancellationToken Start(TimeSpan taskTimeout)
    {
        if (!_source.TryReset())
            _source = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        (_taskTimeout, _isRunning) = (taskTimeout > TimeSpan.Zero ? taskTimeout : Timeout.InfiniteTimeSpan, true);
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

    public void Stop()
    {
        lock (_gate)
        {
            if (_isRunning)
                _source.CancelAfter(Timeout.InfiniteTimeSpan);
            _isRunning = false;
        }
    }
}
