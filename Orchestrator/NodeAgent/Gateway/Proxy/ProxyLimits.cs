namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>The limits of one proxy process. The manual states the defaults.</summary>
internal sealed record ProxyLimits
{
    public const int RequestLineBytes = 32 * 1024;
    public const int HeaderBytes = 64 * 1024;
    public const int HeaderCount = 200;
    public const int StreamsPerConnection = 1000;

    /// <summary>Like the next two, for the gateway and the mesh each.</summary>
    public int Connections { get; init; } = 32768;

    /// <summary>Of one IPv4 address or IPv6 /64 prefix, unless it is a trusted proxy.</summary>
    public int ConnectionsPerClient { get; init; } = 4096;

    /// <summary>Connections that have not yet sent the headers of a request. A further one closes the oldest.</summary>
    public int PendingConnections { get; init; } = 2048;

    /// <summary>Requests that wait for a task, of all services.</summary>
    public int HeldRequests { get; init; } = 10_000;

    /// <summary>What the bodies of held requests may buffer. One service may use half of it.</summary>
    public long HeldBodyBytes { get; init; } = 512 * 1024 * 1024;

    /// <summary>For each of the first bytes, the TLS handshake and the headers of a request.</summary>
    public TimeSpan HeadersTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Between two parts of a request body, until the response begins.</summary>
    public TimeSpan BodyIdleTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>Longer than that of common load balancers, so that they close first.</summary>
    public TimeSpan KeepAliveTimeout { get; init; } = TimeSpan.FromMinutes(16);

    /// <summary>Busy connections are closed after their next response; idle ones only after this time.</summary>
    public TimeSpan IdleDrainTime { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>For WebSockets and other streams.</summary>
    public TimeSpan DrainTime { get; init; } = TimeSpan.FromHours(1);
}
