namespace Orchestrator.Core.Model;

/// <summary>A network that tasks on all nodes can join. Only its subnets and its sharing change.</summary>
[MessagePackObject]
public sealed record SwarmNetwork : StoreObject, INamespaced
{
    [Key(0)] public required NetworkId Id { get; init; }

    [Key(2)] public required NetworkSpec Spec { get; init; }

    /// <summary>1, 2, …: identifies the network in the nodes' rules. Never reused.</summary>
    [Key(3)] public int Number { get; init; }

    /// <summary><c>10.0.1.0/24</c>; overlaps no other network. Empty if the engine assigns addresses.</summary>
    [Key(4)] public string Subnet { get; init; } = "";

    /// <summary>An address of the subnet that no task gets.</summary>
    [Key(5)] public string Gateway { get; init; } = "";

    /// <summary>Set for every overlay network, so that published ports work over IPv6.</summary>
    [Key(6)] public string Subnet6 { get; init; } = "";

    [Key(7)] public string Gateway6 { get; init; } = "";

    /// <summary>IPv4 subnets added as the network grew, oldest first. They share <see cref="Gateway"/>.</summary>
    [Key(8)] public ImmutableArray<string> ExtraSubnets { get; init; } = [];

    [Key(9)] public string Namespace { get; init; } = "";

    /// <summary>The stored names of other namespaces whose services may join it, in ordinal order.</summary>
    [Key(10)] public ImmutableArray<string> SharedWith { get; init; } = [];

    public override string Key => Id.Value;

    public override string? UniqueName => Namespaces.Qualify(Namespace, Spec.Name);

    /// <summary>Every namespace uses the ingress network, on which tasks do not reach each other.</summary>
    public bool IsVisibleIn(string ns) => ns == Namespace || Spec.Ingress || SharedWith.Contains(ns);
}

[MessagePackObject]
public sealed record NetworkSpec
{
    public const string Overlay = "overlay";

    public const string Encryption = "encrypted";

    [Key(0)] public required string Name { get; init; }

    [Key(1)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;

    /// <summary>Drivers other than <see cref="Overlay"/> are node-local; see <see cref="ConfigFrom"/>.</summary>
    [Key(2)] public string Driver { get; init; } = Overlay;

    [Key(3)] public ImmutableSortedDictionary<string, string> Options { get; init; } = StringMap.Empty;

    /// <summary>Tasks have no outbound access. Published ports still reach them.</summary>
    [Key(4)] public bool Internal { get; init; }

    [Key(5)] public bool Attachable { get; init; }

    /// <summary>The network for tasks that publish ports and specify no network. At most one exists.</summary>
    [Key(6)] public bool Ingress { get; init; }

    /// <summary>DNS also returns IPv6 addresses, and they are shown to users.</summary>
    [Key(7)] public bool Ipv6 { get; init; }

    /// <summary>The requested pools. The allocated subnets are stored on the network.</summary>
    [Key(8)] public ImmutableArray<AddressPool> Pools { get; init; } = [];

    /// <summary>Name of a network of each node's engine that holds the settings; empty for overlay networks.</summary>
    [Key(9)] public string ConfigFrom { get; init; } = "";

    public bool IsEncrypted => Driver == Overlay
        && Options.TryGetValue(Encryption, out var value) && !value.Equals("false", StringComparison.OrdinalIgnoreCase);
}

/// <summary>Where a network's addresses come from. Empty parts are chosen by the managers.</summary>
[MessagePackObject]
public sealed record AddressPool
{
    [Key(0)] public string Subnet { get; init; } = "";

    [Key(1)] public string Range { get; init; } = "";

    [Key(2)] public string Gateway { get; init; } = "";

    /// <summary>Auxiliary addresses by name. They are never assigned.</summary>
    [Key(3)] public ImmutableSortedDictionary<string, string> Reserved { get; init; } = StringMap.Empty;
}

[MessagePackObject]
public sealed record NetworkAttachment
{
    /// <summary>The ID of a <see cref="SwarmNetwork"/>, or one of the <see cref="NodeNetworks"/>.</summary>
    [Key(0)] public required string Network { get; init; }

    [Key(1)] public ImmutableArray<string> Aliases { get; init; } = [];

    [Key(2)] public ImmutableSortedDictionary<string, string> DriverOptions { get; init; } = StringMap.Empty;
}

/// <summary>Docker's predefined networks, which do not span nodes.</summary>
public static class NodeNetworks
{
    public const string Host = "host";
    public const string Bridge = "bridge";
    public const string None = "none";

    public static bool Has(string name) => name is Host or Bridge or None;
}

[MessagePackObject]
public sealed record NetworkAddress
{
    [Key(0)] public required NetworkId Network { get; init; }

    [Key(1)] public required string Address { get; init; }

    /// <summary>Empty where the network has no IPv6.</summary>
    [Key(2)] public string Address6 { get; init; } = "";
}

/// <summary>A standalone container that a user attached to an attachable network.</summary>
[MessagePackObject]
public sealed record AttachedContainer : StoreObject
{
    [Key(0)] public required string Endpoint { get; init; }

    [Key(2)] public required NodeId NodeId { get; init; }

    [Key(3)] public required NetworkAddress Address { get; init; }

    /// <summary>Its DNS names on the network, the container's name first.</summary>
    [Key(4)] public ImmutableArray<string> Names { get; init; } = [];

    public override string Key => Endpoint;
}
