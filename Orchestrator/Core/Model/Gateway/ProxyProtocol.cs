namespace Orchestrator.Core.Model;

/// <summary>The configuration that a node's daemon sends to its HTTP proxy, which is both the gateway (ingress for
/// domains) and the service mesh. An older proxy may still be draining, so these records only gain fields.</summary>
[MessagePackObject]
public sealed record ProxyConfig
{
    /// <summary>The local address of connections to tasks; empty for any.</summary>
    [Key(0)] public string SourceAddress { get; init; } = "";

    [Key(1)] public ProxySettings Settings { get; init; } = new();

    [Key(2)] public ImmutableArray<ProxyService> Services { get; init; } = [];

    /// <summary>The tasks of this node. A mesh connection from another address is an unnamed caller.</summary>
    [Key(3)] public ImmutableArray<ProxyCaller> Callers { get; init; } = [];

    [Key(4)] public ImmutableArray<ServedCertificate> Certificates { get; init; } = [];

    [Key(5)] public ImmutableArray<ProxyNetwork> Networks { get; init; } = [];
}

[MessagePackObject]
public sealed record ProxySettings
{
    /// <summary>In CIDR notation. Their forwarding headers are kept, and name the client.</summary>
    [Key(0)] public ImmutableArray<string> TrustedProxies { get; init; } = [];

    /// <summary>In CIDR notation. Their connections may start with a PROXY protocol header.</summary>
    [Key(1)] public ImmutableArray<string> ProxyProtocolPeers { get; init; } = [];

    /// <summary>The ACME account key's thumbprint, for HTTP-01 with <see cref="CertificateSource.Acme"/>.</summary>
    [Key(2)] public string AcmeThumbprint { get; init; } = "";

    /// <summary>Null for ports 80 and 443 of every node.</summary>
    [Key(3)] public GatewayPlacement? Placement { get; init; }
}

[MessagePackObject]
public sealed record ProxyService
{
    [Key(0)] public required ServiceId Id { get; init; }

    [Key(1)] public string Name { get; init; } = "";

    [Key(2)] public string Namespace { get; init; } = "";

    [Key(3)] public HttpService Http { get; init; } = new();

    [Key(4)] public ImmutableArray<string> VirtualAddresses { get; init; } = [];

    /// <summary>The tasks that may receive new requests. Idle connections to any other task are closed.</summary>
    [Key(5)] public ImmutableArray<ProxyTask> Tasks { get; init; } = [];

    [Key(6)] public NetworkPolicy? Policy { get; init; }

    /// <summary>Session affinity by client address.</summary>
    [Key(7)] public bool BySource { get; init; }

    [Key(8)] public ImmutableArray<MeshAlias> Aliases { get; init; } = [];
}

/// <summary>Maps a port of a service name (like a Kubernetes Service) to a service's port in the mesh.</summary>
[MessagePackObject]
public sealed record MeshAlias
{
    [Key(0)] public required string Address { get; init; }

    [Key(1)] public required int Port { get; init; }

    [Key(2)] public required int TargetPort { get; init; }

    /// <summary>Session affinity by client address.</summary>
    [Key(3)] public bool BySource { get; init; }

    /// <summary>The port has left the mesh. The alias remains for the connections that are still open.</summary>
    [Key(4)] public bool IsFormer { get; init; }
}

[MessagePackObject]
public sealed record ProxyTask
{
    [Key(0)] public required TaskId Id { get; init; }

    [Key(1)] public string Name { get; init; } = "";

    /// <summary>The task's address on the network of its default route.</summary>
    [Key(2)] public required string Address { get; init; }

    /// <inheritdoc cref="RoutedTask.HttpPort"/>
    [Key(3)] public int HttpPort { get; init; }

    [Key(4)] public ulong Revision { get; init; }

    /// <inheritdoc cref="RoutedTask.IsSuspended"/>
    [Key(5)] public bool IsSuspended { get; init; }

    // Key 6 is reserved.
    [Key(7)] public bool IsRemote { get; init; }

    /// <inheritdoc cref="RoutedTask.IsFallback"/>
    [Key(8)] public bool IsFallback { get; init; }
}

[MessagePackObject]
public sealed record ProxyCaller
{
    [Key(0)] public required ServiceId Service { get; init; }

    [Key(1)] public string Name { get; init; } = "";

    [Key(2)] public string Namespace { get; init; } = "";

    [Key(3)] public ImmutableArray<string> Addresses { get; init; } = [];
}

[MessagePackObject]
public sealed record ServedCertificate
{
    /// <inheritdoc cref="HttpRoute.Host"/>
    [Key(0)] public required string Host { get; init; }

    /// <summary>PEM, leaf first.</summary>
    [Key(1)] public string Chain { get; init; } = "";

    /// <summary>PEM. A secret: never logged, and encrypted on disk.</summary>
    [Key(2)] public string PrivateKey { get; init; } = "";

    public override string ToString() => $"certificate for {Host}";
}

/// <summary>The only frame that a client sends on a proxy's control socket.</summary>
[MessagePackObject]
public sealed record ProxyRequest
{
    /// <summary>If set, the proxy applies this configuration before it responds.</summary>
    [Key(0)] public ProxyConfig? Config { get; init; }

    [Key(1)] public bool WantsTraffic { get; init; }

    /// <summary>Requests <see cref="ProxyReport.Load"/>, which is much smaller than the traffic counters.</summary>
    [Key(2)] public bool WantsLoad { get; init; }

    /// <summary>Keeps the connection open, for reports with only <see cref="ProxyReport.Activations"/>.</summary>
    [Key(3)] public bool WatchesActivations { get; init; }

    [Key(4)] public NodeContact Contact { get; init; }
}

/// <summary>The daemon's link to the managers, which shows whether a proxy's configuration is up to date.</summary>
public enum NodeContact
{
    Unchanged = 0,

    Connected = 1,

    NoManager = 2,

    /// <summary>The host is shutting down, and should receive no further requests.</summary>
    ShuttingDown = 3,
}

/// <summary>The response to a <see cref="ProxyRequest"/>. Counters start at zero with the process.</summary>
[MessagePackObject]
public sealed record ProxyReport
{
    [Key(0)] public string Instance { get; init; } = "";

    [Key(1)] public bool IsDraining { get; init; }

    [Key(2)] public ImmutableArray<string> Problems { get; init; } = [];

    [Key(3)] public ImmutableArray<RequestCounters> Requests { get; init; } = [];

    [Key(4)] public ImmutableArray<AttemptCounters> Attempts { get; init; } = [];

    [Key(5)] public int Connections { get; init; }

    [Key(6)] public long Unrouted { get; init; }

    [Key(7)] public ImmutableArray<TaskId> Ejected { get; init; } = [];

    /// <summary>The services that have had requests. Null unless requested.</summary>
    [Key(8)] public ProxyLoad? Load { get; init; }

    /// <summary>The services that need a task, for scaling from zero: see <see cref="ActivationRequest"/>.</summary>
    [Key(9)] public ImmutableArray<ServiceId> Activations { get; init; } = [];

    /// <summary>The routes (host and path) whose recent requests keep failing.</summary>
    [Key(10)] public ImmutableArray<string> FailingRoutes { get; init; } = [];

    /// <summary>The host is shutting down, and a load balancer may not have noticed yet.</summary>
    [Key(11)] public bool AwaitsLoadBalancer { get; init; }

    /// <summary>The services with a sustained rate of server errors; see <see cref="ErrorRates"/>.</summary>
    [Key(12)] public ImmutableArray<ServiceId> ErringServices { get; init; } = [];
}

[MessagePackObject]
public sealed record ProxyLoad
{
    [Key(0)] public ImmutableArray<ServiceLoad> Services { get; init; } = [];
}

/// <summary>Requests that passed the access rules and rate limits. Redirects do not count.</summary>
[MessagePackObject]
public sealed record ServiceLoad
{
    [Key(0)] public required ServiceId Service { get; init; }

    /// <summary>Counted on arrival. Restarts at zero if the service leaves the configuration and returns.</summary>
    [Key(1)] public long Admitted { get; init; }

    /// <summary>Includes queued requests, WebSockets and streams.</summary>
    [Key(2)] public int InFlight { get; init; }

    /// <summary>The sum over all callers, with the proxy's own responses. Null if the proxy omits it.</summary>
    [Key(3)] public RequestCounters? Responses { get; init; }
}

/// <summary>Requests as their callers saw them, after retries.</summary>
[MessagePackObject]
public sealed record RequestCounters
{
    public const string GatewayCaller = "gateway";

    /// <summary>A container that is not a task.</summary>
    public const string UnknownCaller = "unknown";

    /// <summary>Upper bounds in seconds. <see cref="Buckets"/> has one more, without a bound.</summary>
    public static readonly ImmutableArray<double> Bounds =
        [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

    [Key(0)] public required ServiceId Service { get; init; }

    /// <summary>A service id, <see cref="GatewayCaller"/> or <see cref="UnknownCaller"/>.</summary>
    [Key(1)] public required string Caller { get; init; }

    /// <summary>Five counts, for the status classes 1xx to 5xx. A client that left counts as 4xx.</summary>
    [Key(2)] public ImmutableArray<long> Statuses { get; init; } = [];

    /// <summary>A histogram of the time to the response headers; not cumulative.</summary>
    [Key(3)] public ImmutableArray<long> Buckets { get; init; } = [];

    [Key(4)] public double Seconds { get; init; }

    [Key(5)] public long Retries { get; init; }

    [Key(6)] public long Limited { get; init; }
}

/// <summary>First attempts on the tasks of one revision. Retries do not hide failures here.</summary>
[MessagePackObject]
public sealed record AttemptCounters
{
    [Key(0)] public required ServiceId Service { get; init; }

    [Key(1)] public ulong Revision { get; init; }

    [Key(2)] public long Attempts { get; init; }

    /// <summary>Status 5xx, a gRPC server error, a timeout, a failed connection, or a client that gave up waiting.
    /// A response that fails midway is added here later than to <see cref="Attempts"/>.</summary>
    [Key(3)] public long Failures { get; init; }
}

/// <summary>The files of the access log. Each line is a JSON object with the fields Time (RFC 3339, at the end of the
/// request), ServiceId, Service, Namespace, Caller, Client, Method, Scheme, Host, Path (without the query, which may
/// hold secrets), Protocol, Status, DurationMs, Task, Attempts and Error. The last three may be absent.</summary>
public static class AccessLogFiles
{
    public const long MaxBytes = 16 * 1024 * 1024;

    /// <summary>Newest first. A full file is renamed to the next name.</summary>
    public static readonly ImmutableArray<string> Names = ["access.log", "access.log.1", "access.log.2"];
}

/// <summary>The files in a proxy's runtime directory, which only root can read.</summary>
public static class ProxyFiles
{
    /// <summary>A <see cref="ProxyConfig"/>. A proxy reads it once, after it has opened its control socket.</summary>
    public const string Config = "config";

    public const string SocketPattern = "*.sock";

    public const int MaxFrameBytes = 256 * 1024 * 1024;

    public static string Socket(int pid) => $"{pid}.sock";
}
