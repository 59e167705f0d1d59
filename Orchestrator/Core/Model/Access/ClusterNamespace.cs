namespace Orchestrator.Core.Model;

/// <summary><see cref="Namespaces.Default"/> always exists, but is stored only if it has settings.</summary>
/// <remarks>Every write that counts against the quota updates this record, so concurrent writes conflict.</remarks>
[MessagePackObject]
public sealed record ClusterNamespace : StoreObject
{
    [Key(0)] public required string Name { get; init; }

    [Key(2)] public Quota Quota { get; init; } = new();

    /// <summary>Null if nothing is set.</summary>
    [Key(3)] public QueueSettings? Queue { get; init; }

    public override string Key => Name;
}

/// <summary>Limits on the sum over a namespace's services. Null means unlimited.</summary>
[MessagePackObject]
public sealed record Quota
{
    [Key(0)] public long? NanoCpus { get; init; }

    [Key(1)] public long? MemoryBytes { get; init; }

    [Key(2)] public long? Tasks { get; init; }

    [Key(3)] public long? Ports { get; init; }

    public bool IsUnlimited => (NanoCpus ?? MemoryBytes ?? Tasks ?? Ports) is null;
}
