namespace Orchestrator.Contracts;

/// <summary>A DNS name with its own address and port map, backed by the tasks of one or more services.</summary>
public sealed record ServiceNameSpecDto
{
    /// <summary>Unique in the namespace.</summary>
    public string? Name { get; set; }

    /// <summary>The name that clients resolve; by default <see cref="Name"/>. Stacks may use the same one.</summary>
    public string? DnsName { get; set; }

    public IReadOnlyDictionary<string, string>? Labels { get; set; }

    /// <summary>Name or id of the overlay network on which it is resolved.</summary>
    public string? Network { get; set; }

    /// <summary>By name, or <c>NAME.SLOT</c> for one replica. A service need not exist yet.</summary>
    public IReadOnlyList<string>? Services { get; set; }

    /// <summary>If empty, every port is forwarded to the same port of the tasks.</summary>
    public IReadOnlyList<ServiceNamePortDto>? Ports { get; set; }

    /// <summary>It has no address, and resolves to the addresses of the tasks.</summary>
    public bool Headless { get; set; }

    /// <summary>Tasks are included before they are ready.</summary>
    public bool PublishNotReady { get; set; }

    /// <summary>Session affinity: each client address is always routed to the same task.</summary>
    public bool BySource { get; set; }

    /// <summary>A host name for which it is a CNAME; excludes services.</summary>
    public string? ExternalName { get; set; }
}

public sealed record ServiceNamePortDto
{
    /// <summary>For SRV records; may be empty.</summary>
    public string? Name { get; set; }

    /// <summary><c>tcp</c> (default), <c>udp</c> or <c>sctp</c>.</summary>
    public string? Protocol { get; set; }

    public uint Port { get; set; }

    /// <summary>By default <see cref="Port"/>.</summary>
    public uint TargetPort { get; set; }
}

public sealed record ServiceNameDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public ObjectVersionDto Version { get; set; } = new();

    public DateTimeOffset CreatedAt { get; set; }

    public DateTimeOffset UpdatedAt { get; set; }

    public string Namespace { get; set; } = "";

    /// <summary>With its defaults filled in, and the network by name.</summary>
    public ServiceNameSpecDto Spec { get; set; } = new();

    /// <summary><c>DNSNAME.NAMESPACE.svc.cluster.local</c></summary>
    public string FullName { get; set; } = "";

    /// <summary>The virtual addresses; none for a headless or external name.</summary>
    public IReadOnlyList<string> Addresses { get; set; } = [];

    public int ReadyTasks { get; set; }

    /// <summary>Listed services that get no traffic, and other likely mistakes.</summary>
    public IReadOnlyList<string> Warnings { get; set; } = [];
}

[JsonSerializable(typeof(ServiceNameSpecDto))]
[JsonSerializable(typeof(IReadOnlyList<ServiceNameDto>))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class ServiceNameJson : JsonSerializerContext
{
    public static ServiceNameJson Wire { get; } = new(WireJson.CopyOptions());
}
