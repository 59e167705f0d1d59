using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace Orchestrator.Contracts;

/// <summary>A network. List responses omit what is attached to it.</summary>
public sealed record NetworkDto
{
    public string Name { get; set; } = "";

    public string Id { get; set; } = "";

    public DateTimeOffset Created { get; set; }

    /// <summary><c>swarm</c> or <c>local</c>.</summary>
    public string Scope { get; set; } = "";

    public string Driver { get; set; } = "";

    [JsonPropertyName("EnableIPv4")]
    public bool EnableIpv4 { get; set; }

    [JsonPropertyName("EnableIPv6")]
    public bool EnableIpv6 { get; set; }

    [JsonPropertyName("IPAM")]
    public IpamDto Ipam { get; set; } = new();

    public bool Internal { get; set; }

    public bool Attachable { get; set; }

    public bool Ingress { get; set; }

    public ConfigFromDto ConfigFrom { get; set; } = new();

    public bool ConfigOnly { get; set; }

    /// <summary>The attached containers on this node, by ID; null if the response does not list them.</summary>
    [JsonIgnore(Condition = Never)]
    public IReadOnlyDictionary<string, NetworkContainerDto>? Containers { get; set; }

    [JsonIgnore(Condition = Never)]
    public IReadOnlyDictionary<string, string>? Options { get; set; }

    [JsonIgnore(Condition = Never)]
    public IReadOnlyDictionary<string, string>? Labels { get; set; }

    /// <summary>The other namespaces that may use the network; shown only in the owning namespace.</summary>
    public IReadOnlyList<string>? SharedWith { get; set; }

    /// <summary>The owning namespace; shown only in other namespaces.</summary>
    public string? SharedBy { get; set; }

    /// <summary>Nodes that have tasks on it.</summary>
    public IReadOnlyList<PeerDto>? Peers { get; set; }

    /// <summary>By name; only with <c>verbose=true</c>.</summary>
    public IReadOnlyDictionary<string, NetworkServiceDto>? Services { get; set; }
}

public sealed record IpamDto
{
    [JsonIgnore(Condition = Never)]
    public string? Driver { get; set; } = "";

    [JsonIgnore(Condition = Never)]
    public IReadOnlyDictionary<string, string>? Options { get; set; }

    [JsonIgnore(Condition = Never)]
    public IReadOnlyList<IpamPoolDto>? Config { get; set; }
}

public sealed record IpamPoolDto
{
    /// <summary><c>10.0.1.0/24</c></summary>
    public string? Subnet { get; set; }

    /// <summary>The part of the subnet from which addresses are allocated.</summary>
    [JsonPropertyName("IPRange")]
    public string? IpRange { get; set; }

    public string? Gateway { get; set; }

    /// <summary>Reserved addresses that are never allocated, by name.</summary>
    public IReadOnlyDictionary<string, string>? AuxiliaryAddresses { get; set; }
}

/// <summary>The node-local network that provides the configuration; <c>""</c> for none.</summary>
public sealed record ConfigFromDto
{
    [JsonIgnore(Condition = Never)]
    public string? Network { get; set; } = "";
}

public sealed record NetworkContainerDto
{
    public string Name { get; set; } = "";

    [JsonPropertyName("EndpointID")]
    public string EndpointId { get; set; } = "";

    public string MacAddress { get; set; } = "";

    /// <summary>Address and prefix length, <c>10.0.1.7/24</c>. Either address is empty if there is none.</summary>
    [JsonPropertyName("IPv4Address")]
    public string Ipv4Address { get; set; } = "";

    [JsonPropertyName("IPv6Address")]
    public string Ipv6Address { get; set; } = "";
}

public sealed record PeerDto
{
    public string Name { get; set; } = "";

    [JsonPropertyName("IP")]
    public string Ip { get; set; } = "";
}

public sealed record NetworkServiceDto
{
    /// <summary>The virtual IP; empty if the service name resolves directly to the tasks.</summary>
    [JsonPropertyName("VIP")]
    public string VirtualIp { get; set; } = "";

    /// <summary><c>Target: 80, Publish: 8080</c></summary>
    public IReadOnlyList<string> Ports { get; set; } = [];

    [JsonPropertyName("LocalLBIndex")]
    public int LocalLbIndex { get; set; }

    public IReadOnlyList<NetworkTaskDto> Tasks { get; set; } = [];
}

public sealed record NetworkTaskDto
{
    /// <summary><c>web.1.TASKID</c></summary>
    public string Name { get; set; } = "";

    [JsonPropertyName("EndpointID")]
    public string EndpointId { get; set; } = "";

    [JsonPropertyName("EndpointIP")]
    public string EndpointIp { get; set; } = "";

    /// <summary><c>Host IP</c> is the address of the task's node.</summary>
    public IReadOnlyDictionary<string, string>? Info { get; set; }
}

public sealed record NetworkCreateDto
{
    public string? Name { get; set; }

    /// <summary><c>overlay</c>, or a driver of each node's engine.</summary>
    public string? Driver { get; set; }

    /// <summary><c>swarm</c> or <c>local</c>; empty selects the driver's default.</summary>
    public string? Scope { get; set; }

    /// <summary>Defaults to true.</summary>
    [JsonPropertyName("EnableIPv4")]
    public bool? EnableIpv4 { get; set; }

    [JsonPropertyName("EnableIPv6")]
    public bool? EnableIpv6 { get; set; }

    [JsonPropertyName("IPAM")]
    public IpamDto? Ipam { get; set; }

    public bool Internal { get; set; }

    public bool Attachable { get; set; }

    public bool Ingress { get; set; }

    /// <summary>Not supported: a request that sets it is rejected.</summary>
    public bool ConfigOnly { get; set; }

    public ConfigFromDto? ConfigFrom { get; set; }

    public IReadOnlyDictionary<string, string>? Options { get; set; }

    public IReadOnlyDictionary<string, string>? Labels { get; set; }
}

public sealed record NetworkCreateResponseDto
{
    public string Id { get; set; } = "";

    /// <summary>Empty if there is no warning.</summary>
    public string Warning { get; set; } = "";
}

public sealed record NetworkPruneResponseDto
{
    /// <summary>Names; null when nothing was removed.</summary>
    [JsonIgnore(Condition = Never)]
    public IReadOnlyList<string>? NetworksDeleted { get; set; }
}

public sealed record TaskNetworkDto
{
    public StoredNetworkDto Network { get; set; } = new();

    /// <summary>Each with its prefix length, <c>10.0.1.8/24</c>.</summary>
    public IReadOnlyList<string>? Addresses { get; set; }
}

/// <summary>A network as embedded in other objects. The network endpoints return a different shape.</summary>
public sealed record StoredNetworkDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public ObjectVersionDto Version { get; set; } = new();

    public DateTimeOffset CreatedAt { get; set; }

    public DateTimeOffset UpdatedAt { get; set; }

    public NetworkSpecDto Spec { get; set; } = new();

    public DriverDto DriverState { get; set; } = new();

    [JsonPropertyName("IPAMOptions")]
    public StoredIpamDto? IpamOptions { get; set; }
}

public sealed record NetworkSpecDto
{
    public string? Name { get; set; }

    [JsonIgnore(Condition = Never)]
    public IReadOnlyDictionary<string, string>? Labels { get; set; }

    public DriverDto? DriverConfiguration { get; set; }

    [JsonPropertyName("IPv6Enabled")]
    [JsonIgnore(Condition = WhenWritingDefault)]
    public bool Ipv6Enabled { get; set; }

    [JsonIgnore(Condition = WhenWritingDefault)]
    public bool Internal { get; set; }

    [JsonIgnore(Condition = WhenWritingDefault)]
    public bool Attachable { get; set; }

    [JsonIgnore(Condition = WhenWritingDefault)]
    public bool Ingress { get; set; }

    [JsonPropertyName("IPAMOptions")]
    public StoredIpamDto? IpamOptions { get; set; }

    /// <summary><c>swarm</c></summary>
    public string? Scope { get; set; }
}

public sealed record StoredIpamDto
{
    public DriverDto Driver { get; set; } = new();

    public IReadOnlyList<StoredPoolDto>? Configs { get; set; }
}

public sealed record StoredPoolDto
{
    public string? Subnet { get; set; }

    public string? Range { get; set; }

    public string? Gateway { get; set; }
}
