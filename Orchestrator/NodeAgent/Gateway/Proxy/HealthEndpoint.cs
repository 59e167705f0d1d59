using Microsoft.AspNetCore.Http;
using Orchestrator.NodeAgent.Gateway.Proxy.Matching;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>Responds to the health checks of external load balancers.</summary>
internal sealed class HealthEndpoint(TimeProvider time)
{
    public const string HealthPath = "/.well-known/swarmnet-health";

    /// <summary>The failed checks after which most load balancers remove a node.</summary>
    private const int FailureThreshold = 3;

    /// <summary>The daemon reports every 2 s.</summary>
    private static readonly TimeSpan DaemonTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Without a health check for this long, no load balancer uses the node.</summary>
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromMinutes(1);

    /// <summary>Without other requests for this long, the load balancer has stopped sending traffic.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(2);

    private static readonly LocalReply Healthy = new(StatusCodes.Status200OK, "ok\n")
    {
        Header = ("Cache-Control", "no-store"),
    };

    private static readonly LocalReply NotServing = Unavailable("this node serves no domain");
    private static readonly LocalReply ShuttingDown = Unavailable("this host is shutting down");
    private static readonly LocalReply Outdated =
        Unavailable("this node is out of contact with the managers, and the tasks that it knows are gone");

    private readonly BackendProbe _backends = new(time);
    private readonly Lock _lock = new();
    private volatile NodeContact _contact = NodeContact.NoManager;
    private long _reportedAt = time.GetTimestamp();
    private long? _lastCheckAt;
    private long _lastRequestAt;
    private int _failedChecks;

    /// <inheritdoc cref="ProxyReport.AwaitsLoadBalancer"/>
    public bool AwaitsLoadBalancer
    {
        get
        {
            lock (_lock)
                return _contact == NodeContact.ShuttingDown
                    && _lastCheckAt is { } checkedAt && time.GetElapsedTime(checkedAt) < CheckTimeout
                    && (_failedChecks < FailureThreshold || time.GetElapsedTime(_lastRequestAt) < QuietTime);
        }
    }

    public void SetContact(NodeContact contact)
    {
        if (contact == NodeContact.Unchanged)
            return;
        lock (_lock)
        {
            if (contact != _contact)
                (_failedChecks, _lastRequestAt) = (0, time.GetTimestamp());
            (_contact, _reportedAt) = (contact, time.GetTimestamp());
        }
    }

    /// <summary>Called for each request. Also closes the connection if this node should get no more traffic.</summary>
    public bool IsHealthCheck(Exchange exchange, ProxyTable table)
    {
        var isCheck = RequestPath.PathOf(exchange.Target) is HealthPath;
        var isShuttingDown = _contact == NodeContact.ShuttingDown;
        if (isShuttingDown || !table.HasRoutes)
            exchange.CloseAfterResponse();
        if (isShuttingDown && !isCheck)
            lock (_lock)
                _lastRequestAt = time.GetTimestamp();
        return isCheck;
    }

    public async ValueTask<LocalReply?> RespondAsync(ProxyTable table)
    {
        bool hasDaemon;
        lock (_lock)
        {
            _lastCheckAt = time.GetTimestamp();
            if (_contact == NodeContact.ShuttingDown)
            {
                _failedChecks++;
                return ShuttingDown;
            }
            hasDaemon = time.GetElapsedTime(_reportedAt) < DaemonTimeout;
        }
        if (!table.HasRoutes)
            return NotServing;
        if (hasDaemon && _contact == NodeContact.Connected)
            return Healthy;
        // The routes may be outdated, so probe the tasks of each site (a service with a domain). A manager outage
        // affects all nodes, so one broken site must not fail the check on all of them. A stopped daemon affects only
        // this node, so one unreachable remote site fails the check: the other nodes know its current tasks.
        var sites = await _backends.ReadAsync(table);
        return sites.AreAllDown || (!hasDaemon && sites.IsRemoteSiteDown) ? Outdated : Healthy;
    }

    private static LocalReply Unavailable(string reason) => new(StatusCodes.Status503ServiceUnavailable, reason);
}
