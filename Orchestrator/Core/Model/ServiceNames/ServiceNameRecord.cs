namespace Orchestrator.Core.Model;

/// <summary>A DNS name on one network for the tasks of some services, like a Kubernetes Service.</summary>
[MessagePackObject]
public sealed record ServiceNameRecord : StoreObject, INamespaced
{
    [Key(0)] public required string Id { get; init; }

    [Key(2)] public required ServiceNameSpec Spec { get; init; }

    [Key(3)] public string Namespace { get; init; } = "";

    /// <summary>Null unless <see cref="ServiceNameSpec.NeedsAddress"/>.</summary>
    [Key(4)] public NetworkAddress? Address { get; init; }

    public override string Key => Id;

    public override string? UniqueName => Namespaces.Qualify(Namespace, Spec.Name);
}

[MessagePackObject]
public sealed record ServiceNameSpec
{
    [Key(0)] public required string Name { get; init; }

    /// <summary>One DNS label. It need not be unique among service names.</summary>
    [Key(1)] public required string DnsName { get; init; }

    [Key(2)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;

    [Key(3)] public required NetworkId Network { get; init; }

    /// <summary>Names of services of the same namespace, which need not exist.</summary>
    [Key(4)] public ImmutableArray<string> Services { get; init; } = [];

    /// <summary>If empty, every port maps to the same port of the tasks.</summary>
    [Key(5)] public ImmutableArray<MappedPort> Ports { get; init; } = [];

    [Key(6)] public bool Headless { get; init; }

    [Key(7)] public bool PublishNotReady { get; init; }

    /// <summary>Session affinity, like <c>sessionAffinity: ClientIP</c>.</summary>
    [Key(8)] public bool BySource { get; init; }

    /// <summary>The target of a CNAME record; empty for other names.</summary>
    [Key(9)] public string ExternalName { get; init; } = "";

    public bool NeedsAddress => !Headless && ExternalName.Length == 0;
}

/// <summary>A port of a service name, and the tasks' port that it maps to.</summary>
[MessagePackObject]
public sealed record MappedPort
{
    /// <summary>For SRV records; may be empty.</summary>
    [Key(0)] public string Name { get; init; } = "";

    [Key(1)] public PortProtocol Protocol { get; init; }

    [Key(2)] public required int Port { get; init; }

    [Key(3)] public required int TargetPort { get; init; }
}
