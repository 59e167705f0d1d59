namespace Orchestrator.Contracts;

/// <summary>A domain or a redirect of a service.</summary>
public sealed record RouteDto
{
    public const string Ready = "ready";

    /// <summary>The service is scaled to zero, and the next request starts a task.</summary>
    public const string Idle = "idle";

    /// <summary>No node of the gateway accepts requests for the route.</summary>
    public const string NotServed = "not served";

    /// <summary>Requests fail on some of the gateway's nodes or ports.</summary>
    public const string PartlyServed = "partly served";

    public const string Maintenance = "maintenance";
    public const string AuthenticationUnavailable = "authentication unavailable";
    public const string NoReadyTask = "no ready task";
    public const string PortUnknown = "port unknown";
    public const string PortAmbiguous = "port ambiguous";
    public const string WrongPort = "wrong port";
    public const string Failing = "failing";
    public const string CertificatePending = "certificate pending";
    public const string CertificateFailed = "certificate failed";

    public string Host { get; set; } = "";

    /// <summary>The prefix; <c>/</c> for all paths.</summary>
    public string Path { get; set; } = "";

    [JsonPropertyName("URL")]
    public string Url { get; set; } = "";

    [JsonPropertyName("ServiceID")]
    public string ServiceId { get; set; } = "";

    public string Service { get; set; } = "";

    /// <summary>The target ports: two while an update changes the port, and none while it is unknown.</summary>
    public IReadOnlyList<int> Ports { get; set; } = [];

    /// <summary>The target host of a redirect; null for a domain.</summary>
    public string? RedirectTo { get; set; }

    /// <summary>The certificate's source: <c>acme</c>, <c>internal</c>, <c>secret</c> or <c>off</c>.</summary>
    [JsonPropertyName("TLS")]
    public string Tls { get; set; } = "";

    /// <summary>The tasks that receive requests.</summary>
    public int ReadyTasks { get; set; }

    public string Status { get; set; } = "";

    /// <summary>The cause and its remedy; null if the route is ready or idle.</summary>
    public string? Message { get; set; }

    /// <summary>Only with <c>diagnose=true</c>: the findings of <c>doctor</c> that the status omits.</summary>
    public IReadOnlyList<string>? Warnings { get; set; }
}

/// <summary>Addresses are in CIDR notation. In an update, null keeps the current value of a list or port.</summary>
public sealed record GatewaySettingsDto
{
    /// <summary>An update must send the version that it read; 0 before the first update.</summary>
    public ObjectVersionDto Version { get; set; } = new();

    /// <summary>Proxies whose forwarding headers identify the client.</summary>
    public IReadOnlyList<string>? TrustedProxies { get; set; }

    /// <summary>Peers that may send a PROXY protocol header.</summary>
    public IReadOnlyList<string>? ProxyProtocolPeers { get; set; }

    [JsonPropertyName("HTTPPort")]
    public uint? HttpPort { get; set; }

    [JsonPropertyName("HTTPSPort")]
    public uint? HttpsPort { get; set; }

    /// <summary>Only nodes that meet all of them serve domains.</summary>
    public IReadOnlyList<string>? Constraints { get; set; }

    /// <summary>The hostnames of the nodes that meet the constraints. An update ignores it.</summary>
    public IReadOnlyList<string>? Nodes { get; set; }

    /// <summary>Why domains may not work with these settings. An update ignores it.</summary>
    public IReadOnlyList<string>? Warnings { get; set; }
}

/// <summary>The TCP ports of the nodes that services cannot publish while any domain exists.</summary>
public sealed record GatewayPortsDto
{
    [JsonPropertyName("HTTPPort")]
    public uint HttpPort { get; set; } = 80;

    [JsonPropertyName("HTTPSPort")]
    public uint HttpsPort { get; set; } = 443;
}

/// <summary>The hostnames of the nodes that have not confirmed some access rules.</summary>
public sealed record PendingNodesDto
{
    /// <summary>The state that has the rules. Send it with the next request.</summary>
    public ulong Index { get; set; }

    public IReadOnlyList<string> Connected { get; set; } = [];

    /// <summary>These apply the rules when they reconnect.</summary>
    public IReadOnlyList<string> Disconnected { get; set; } = [];
}

[JsonSerializable(typeof(PendingNodesDto))]
[JsonSerializable(typeof(GatewayPortsDto))]
[JsonSerializable(typeof(IReadOnlyList<RouteDto>))]
[JsonSerializable(typeof(GatewaySettingsDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class RouteJson : JsonSerializerContext
{
    public static RouteJson Wire { get; } = new(WireJson.CopyOptions());
}
