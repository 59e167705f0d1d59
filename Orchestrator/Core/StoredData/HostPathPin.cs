using Orchestrator.Core.Model;

namespace Orchestrator.Core.StoredData;

/// <summary>How versions up to 0.7 bind a service to the node that has its host paths.</summary>
[MessagePackObject]
public sealed record HostPathPin
{
    [Key(0)] public required NodeId NodeId { get; init; }
    [Key(1)] public string Hostname { get; init; } = "";

    /// <summary>Newest first, including those that the service no longer mounts.</summary>
    [Key(2)] public ImmutableArray<HostPath> Paths { get; init; } = [];

    /// <summary>A task has run on the node, or a user has chosen it.</summary>
    [Key(3)] public bool IsConfirmed { get; init; }

    /// <summary>The nodes that a leader of those versions tries next.</summary>
    [Key(4)] public ImmutableArray<NodeId> Alternatives { get; init; } = [];
}
