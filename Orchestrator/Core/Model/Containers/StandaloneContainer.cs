namespace Orchestrator.Core.Model;

/// <summary>A container that <c>docker run</c> placed through a manager. Its engine is the source of truth; this record
/// only reserves its name and resources. It is never rescheduled.</summary>
[MessagePackObject]
public sealed record StandaloneContainer : StoreObject
{
    /// <summary>Also in the container's label <see cref="Names.LabelNames.StandaloneId"/>.</summary>
    [Key(0)] public required string Id { get; init; }

    [Key(2)] public required NodeId NodeId { get; init; }

    /// <summary>Empty until the engine has generated one, and while another record has the same name.</summary>
    [Key(3)] public string Name { get; init; } = "";

    /// <summary>The engine's id; empty while the container is being created.</summary>
    [Key(4)] public string ContainerId { get; init; } = "";

    [Key(5)] public string Image { get; init; } = "";

    [Key(6)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;

    [Key(7)] public NodeResources Reservations { get; init; } = new();

    [Key(8)] public ImmutableArray<PortConfig> Ports { get; init; } = [];

    [Key(9)] public ImmutableArray<PortConfig> BoundPorts { get; init; } = [];

    [Key(10)] public ImmutableArray<string> Volumes { get; init; } = [];

    /// <summary>It has not exited, so its resources and ports count against the node.</summary>
    [Key(11)] public bool IsActive { get; init; }

    public override string Key => Id;

    public override string? UniqueName => Name.Length > 0 ? Name : null;
}

/// <summary>A volume that <c>docker volume create</c> defined without a node. The first standalone container that
/// mounts it creates it on its own node, which ends this record.</summary>
/// <remarks>It has no unique name, which would ignore case: Docker's volume names are case-sensitive.</remarks>
[MessagePackObject]
public sealed record UnplacedVolume : StoreObject
{
    [Key(0)] public required string Name { get; init; }

    [Key(2)] public string Driver { get; init; } = "";

    [Key(3)] public ImmutableSortedDictionary<string, string> Options { get; init; } = StringMap.Empty;

    [Key(4)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;

    public override string Key => Name;
}

/// <summary>A single row that every container placement updates, so that concurrent placements conflict.</summary>
[MessagePackObject]
public sealed record StandaloneSequence : SingletonObject
{
    public override string Key => "sequence";
}
