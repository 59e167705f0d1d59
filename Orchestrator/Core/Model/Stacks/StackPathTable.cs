namespace Orchestrator.Core.Model;

/// <summary>Records where the data of a stack's project paths is. The table describes the Compose files, not the specs,
/// so a rollback leaves it alone. Like the volumes, it outlives the stack. Only clients interpret it.</summary>
[MessagePackObject]
public sealed record StackPathTable : StoreObject, INamespaced
{
    [Key(0)] public required string Stack { get; init; }

    [Key(2)] public string Namespace { get; init; } = "";

    [Key(3)] public ImmutableArray<RecordedPath> Paths { get; init; } = [];

    public override string Key => StackRevision.PrefixOf(Namespace, Stack);
}

[MessagePackObject]
public sealed record RecordedPath
{
    /// <summary>Relative to the Compose file, as in the last deployment that had the path.</summary>
    [Key(0)] public required string Path { get; init; }

    /// <summary>Absolute: on that deployment's client for a volume, and on the node for a bind mount.</summary>
    [Key(1)] public required string Source { get; init; }

    /// <summary>The project path after which the volume is named; empty for a bind mount.</summary>
    [Key(2)] public string VolumePath { get; init; } = "";
}
