namespace Orchestrator.Core.Model;

/// <summary>How the proxy treats the requests for a service. Derived from the service's options; not stored.</summary>
[MessagePackObject]
public sealed record HttpService
{
    [Key(0)] public ImmutableArray<HttpRoute> Routes { get; init; } = [];

    /// <summary>Calls from other tasks to these ports of the virtual address go through the proxy.</summary>
    [Key(1)] public ImmutableArray<int> MeshPorts { get; init; } = [];

    [Key(2)] public HttpPolicy Policy { get; init; } = new();

    /// <summary>
    /// Used if there are no <see cref="Scopes"/>. If a scope has an option that must not be ignored, this is
    /// <see cref="GatewayPolicy.Closed"/>, because the proxy of an outdated node may ignore scopes.
    /// </summary>
    [Key(3)] public GatewayPolicy Gateway { get; init; } = new();

    /// <summary>Null unless an update sends a fixed share of the requests to its canary tasks.</summary>
    [Key(4)] public TrafficSplit? Split { get; init; }

    [Key(5)] public bool LogsRequests { get; init; }

    /// <summary>Request queueing; null unless the service may scale to zero, or has a planned outage.</summary>
    [Key(6)] public HoldPolicy? Hold { get; init; }

    [Key(7)] public ImmutableArray<RouteScope> Scopes { get; init; } = [];

    /// <summary>The content of the configs that the policies name.</summary>
    [Key(8)] public ImmutableArray<GatewayPage> Pages { get; init; } = [];

    /// <summary>It is a <see cref="ForwardAuth"/> server, so proxies need its tasks even without a route.</summary>
    [Key(9)] public bool IsAuthServer { get; init; }

    /// <summary>Empty while all tasks have the same routing. Otherwise <see cref="Routes"/> is their union, and these
    /// entries replace <see cref="Gateway"/> and <see cref="Scopes"/>. The first is the newest spec: its access rules
    /// apply to every request, and its routes to the tasks of all revisions that are not listed.</summary>
    [Key(10)] public ImmutableArray<RevisionRoutes> Revisions { get; init; } = [];
}

/// <summary>How the proxy queues requests while no task accepts them. The limits apply per node.</summary>
[MessagePackObject]
public sealed record HoldPolicy
{
    /// <summary>A request after this much idle time is reported to the leader at once. No idle timeout is shorter, so
    /// the leader learns of every request that races with scaling to zero.</summary>
    public static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(5);

    [Key(0)] public TimeSpan Timeout { get; init; }

    [Key(1)] public int MaxRequests { get; init; }

    /// <summary>A task is being replaced or suspended, so queued requests may be waiting for it to stop.</summary>
    [Key(2)] public bool IsInterrupted { get; init; }
}

[MessagePackObject]
public sealed record HttpRoute
{
    /// <summary>ASCII in lower case, without a final dot. <c>*.example.com</c> matches exactly one label.</summary>
    [Key(0)] public required string Host { get; init; }

    /// <summary>Whole decoded segments without a final slash, such as <c>/api</c>; empty for all paths.</summary>
    [Key(1)] public string Path { get; init; } = "";

    /// <summary>The target port; 0 for the <see cref="RoutedTask.HttpPort"/> of each task.</summary>
    [Key(2)] public int Port { get; init; }

    [Key(3)] public CertificateSource Tls { get; init; }

    /// <summary>If not empty, requests are redirected to this host instead of being forwarded.</summary>
    [Key(4)] public string RedirectTo { get; init; } = "";
}

public enum CertificateSource
{
    /// <summary>Plain HTTP, or TLS that ends before the gateway.</summary>
    None = 0,

    Acme = 1,

    Internal = 2,

    Secret = 3,
}

/// <summary>Applies to requests from the gateway and from the mesh. Limits count per node.</summary>
[MessagePackObject]
public sealed record HttpPolicy
{
    /// <summary>Time from the end of the request to the response headers, per attempt; zero for no limit.</summary>
    [Key(0)] public TimeSpan Timeout { get; init; }

    [Key(1)] public int Retries { get; init; }

    /// <summary>Requests per client and <see cref="RatePeriod"/>, and also the burst size; 0 for no limit.</summary>
    [Key(2)] public int RateLimit { get; init; }

    [Key(3)] public TimeSpan RatePeriod { get; init; }

    /// <summary>Concurrent requests; 0 for no limit.</summary>
    [Key(4)] public int MaxRequests { get; init; }

    /// <summary>Consecutive failures that eject a task; 0 for never.</summary>
    [Key(5)] public int EjectAfter { get; init; }

    [Key(6)] public TimeSpan EjectFor { get; init; }
}

/// <summary>Applies only to requests for a domain.</summary>
[MessagePackObject]
public sealed record GatewayPolicy
{
    /// <summary>Denies all clients.</summary>
    public static readonly GatewayPolicy Closed = new() { AllowedClients = ["0.0.0.0/32"], BasicAuth = "" };

    [Key(0)] public bool RedirectsToHttps { get; init; }

    [Key(1)] public bool StripsPrefix { get; init; }

    [Key(2)] public ImmutableArray<GatewayHeader> ResponseHeaders { get; init; } = [];

    /// <summary>htpasswd lines; null for no authentication; empty denies all. Never log; encrypted on disk.</summary>
    [Key(3)] public string? BasicAuth { get; init; }

    /// <summary>In CIDR notation; empty allows all clients.</summary>
    [Key(4)] public ImmutableArray<string> AllowedClients { get; init; } = [];

    [Key(5)] public string StickyCookie { get; init; } = "";

    [Key(6)] public ForwardAuth? ForwardAuth { get; init; }

    [Key(7)] public ImmutableArray<GatewayHeader> RequestHeaders { get; init; } = [];

    [Key(8)] public bool Compresses { get; init; }

    [Key(9)] public bool UsesBackendTls { get; init; }

    [Key(10)] public ImmutableArray<ErrorPage> ErrorPages { get; init; } = [];

    /// <summary>The name of a <see cref="GatewayPage"/>; empty unless the route is in maintenance.</summary>
    [Key(11)] public string MaintenancePage { get; init; } = "";
}

/// <summary>Replaces the header of that name. An empty value only removes it.</summary>
[MessagePackObject]
public sealed record GatewayHeader
{
    [Key(0)] public required string Name { get; init; }

    [Key(1)] public string Value { get; init; } = "";
}

[MessagePackObject]
public sealed record TrafficSplit
{
    /// <summary>Tasks with this <see cref="RoutedTask.Revision"/> are the canaries.</summary>
    [Key(0)] public ulong Revision { get; init; }

    [Key(1)] public int Percent { get; init; }
}

[MessagePackObject]
public sealed record AllowedCaller
{
    [Key(0)] public required ServiceId Service { get; init; }

    /// <summary>0 for all ports.</summary>
    [Key(1)] public int Port { get; init; }
}

/// <summary>Enforced by the kernel on the node of each task, and by every proxy for the mesh.</summary>
[MessagePackObject]
public sealed record NetworkPolicy
{
    /// <summary>If true, no task except those of <see cref="AllowFrom"/> may call, even if that is empty.</summary>
    [Key(0)] public bool RestrictsCallers { get; init; }

    [Key(1)] public ImmutableArray<AllowedCaller> AllowFrom { get; init; } = [];

    /// <summary>Bits per second to each task; 0 for no limit.</summary>
    [Key(2)] public long IngressBandwidth { get; init; }

    [Key(3)] public long EgressBandwidth { get; init; }

    /// <summary>Ports that every caller may use.</summary>
    [Key(4)] public ImmutableArray<int> OpenPorts { get; init; } = [];

    /// <param name="caller">null for a container that is not a task</param>
    public bool Allows(ServiceId? caller, int port)
    {
        if (!RestrictsCallers || OpenPorts.Contains(port))
            return true;
        foreach (var allowed in AllowFrom)
            if (allowed.Service == caller && (allowed.Port == 0 || allowed.Port == port))
                return true;
        return false;
    }
}
