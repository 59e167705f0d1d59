namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>The limits of one proxy process. The manual states the defaults.</summary>
internal sealed record ProxyLimits
{
    public const int RequestLineBytes = 32 * 1024;
    public const int HeaderBytes = 64 * 1024;
    public const int HeaderCount = 200;
    public const int StreamsPerConnection = 1000;

    /// <summary>This limit and the next two apply separately to the gateway and to the service mesh.</summary>
    public int Connections { get; init; } = 32768;

    /// <summary>The limit per IPv4 address or IPv6 /64 prefix. Trusted proxies are exempt.</summary>
    public int ConnectionsPerClient { get; init; } = 4096;

    /// <summary>Connections that have not yet sent the headers of a request. A further one closes the oldest.</summary>
    public int PendingConnections { get; init; } = 2048;

    /// <summary>The total of held requests, which are those that wait for a ready task.</summary>
    public int HeldRequests { get; init; } = 10_000;

    /// <summary>The total buffer for the bodies of held requests. One service may use half of it.</summary>
    public long HeldBodyBytes { get; init; } = 512 * 1024 * 1024;

    /// <summary>Applies separately to the first bytes, the TLS handshake and the headers of a request.</summary>
    public TimeSpan HeadersTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>The longest pause within a request body, until the response begins.</summary>
    public TimeSpan BodyIdleTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>Longer than that of common load balancers, so that they close first.</summary>
    public TimeSpan KeepAliveTimeout { get; init; } = TimeSpan.FromMinutes(16);

    /// <summary>Busy connections are closed after their next response; idle ones only after this time.</summary>
    public TimeSpan IdleDrainTime { get; init; } = TimeSpan.FromSeconds(5);

    public TimeSpan DrainTime { get; init; } = TimeSpan.FromHours(1);
}
