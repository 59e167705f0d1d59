using Orchestrator.Core.StoredData;

namespace Orchestrator.Core.Model;

/// <summary>Records the node on which each replica of a service last ran, to locate data that no <see cref="Volume"/>
/// tracks, such as bind mounts. The record outlives the tasks and the service.</summary>
[MessagePackObject]
public sealed record PlacementRecord : StoreObject
{
    /// <summary>Includes the namespace. Users cannot delete a record, so it does not block namespace removal.</summary>
    [Key(0)] public required string ServiceName { get; init; }

    /// <summary>Node ids, from slot 1; empty for a slot that has not run.</summary>
    [Key(2)] public ImmutableArray<string> Nodes { get; init; } = [];

    /// <summary>Null once the cluster has the format in which host paths have records of their own.</summary>
    [Key(3)] public HostPathPin? Pin { get; init; }

    public string Namespace => ServiceName[..Math.Max(0, ServiceName.IndexOf('/', StringComparison.Ordinal))];

    public string DisplayName => ServiceName[(ServiceName.IndexOf('/', StringComparison.Ordinal) + 1)..];

    public override string Key => ServiceName;

    public NodeId? NodeOf(int slot) =>
        Nodes.ElementAtOrDefault(slot - 1) is { Length: > 0 } id ? new NodeId(id) : null;
}
