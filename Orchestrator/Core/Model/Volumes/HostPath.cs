namespace Orchestrator.Core.Model;

/// <summary>The source of a bind mount.</summary>
[MessagePackObject]
public sealed record HostPath
{
    /// <summary>Absolute and normalized.</summary>
    [Key(0)] public required string Source { get; init; }

    /// <summary>Relative to the project folder, and so the same in every checkout. Empty outside a project.</summary>
    [Key(1)] public string Name { get; init; } = "";

    [Key(2)] public bool IsWritable { get; init; }
}
