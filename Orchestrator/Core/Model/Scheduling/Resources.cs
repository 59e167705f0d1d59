namespace Orchestrator.Core.Model;

[MessagePackObject]
public sealed record ResourceRequirements
{
    /// <summary>Enforced by the runtime.</summary>
    [Key(0)] public ResourceLimits? Limits { get; init; }

    /// <summary>Reserved on the node by the scheduler.</summary>
    [Key(1)] public NodeResources? Reservations { get; init; }
}

/// <summary>0 = no limit.</summary>
[MessagePackObject]
public sealed record ResourceLimits
{
    /// <summary>Billionths of a core.</summary>
    [Key(0)] public long NanoCpus { get; init; }

    [Key(1)] public long MemoryBytes { get; init; }

    [Key(2)] public long Pids { get; init; }
}

/// <summary>A node's capacity, or a task's reservation.</summary>
[MessagePackObject]
public sealed record NodeResources
{
    /// <summary>Billionths of a core.</summary>
    [Key(0)] public long NanoCpus { get; init; }

    [Key(1)] public long MemoryBytes { get; init; }

    [Key(2)] public ImmutableArray<GenericResource> Generic { get; init; } = [];
}

/// <summary>A counted resource (<c>SSD=3</c>), or one named unit (<c>GPU=uuid1</c>).</summary>
[MessagePackObject]
public sealed record GenericResource
{
    [Key(0)] public required string Kind { get; init; }

    [Key(1)] public long Count { get; init; }

    /// <summary>Empty for a counted resource.</summary>
    [Key(2)] public string Unit { get; init; } = "";
}
