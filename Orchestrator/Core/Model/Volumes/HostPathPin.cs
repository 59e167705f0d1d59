using Orchestrator.Core.Names;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Core.Model;

/// <summary>Pins a service to the node with the files of its bind mounts, like a required node affinity. The
/// API and the manual call such paths "bound". The pin is not in the spec, so no update or rollback changes it. A new
/// pin may be tentative: until it is confirmed, it moves to another node if a path turns out to be missing.</summary>
[MessagePackObject]
public sealed record HostPathPin
{
    [Key(0)] public required NodeId NodeId { get; init; }

    /// <summary>Identifies the node in messages after the node was removed.</summary>
    [Key(1)] public string Hostname { get; init; } = "";

    /// <summary>Newest first; older paths are kept for rollbacks. Empty for a service without such mounts,
    /// which is pinned only because it must start next to another pinned service.</summary>
    [Key(2)] public ImmutableArray<ProjectPath> Paths { get; init; } = [];

    /// <summary>A task has run on the node, or a user has chosen it.</summary>
    [Key(3)] public bool IsConfirmed { get; init; }

    [Key(4)] public ImmutableArray<NodeId> Alternatives { get; init; } = [];

    public bool HasProjectPaths => Paths.Any(path => path.Name.Length > 0);

    /// <param name="node">one of <see cref="Alternatives"/></param>
    public HostPathPin MovedTo(Node node) => this with
    {
        NodeId = node.Id, Hostname = node.Description.Hostname, Alternatives = Alternatives.Remove(node.Id).Add(NodeId),
    };

    public HostPathPin ConfirmedOn(Node node) =>
        this with { NodeId = node.Id, Hostname = node.Description.Hostname, IsConfirmed = true, Alternatives = [] };

    public bool IsSameAs(HostPathPin? other) => other is not null && Canonical.Same(this, other);

    /// <param name="source">normalized</param>
    public bool Overlaps(string source) => Paths.Any(path => MountSources.Overlap(path.Source, source));
}

/// <summary>A host path of a pin. Only one in the folder of a Compose file has a <see cref="Name"/>.</summary>
[MessagePackObject]
public sealed record ProjectPath
{
    /// <summary>Absolute and normalized.</summary>
    [Key(0)] public required string Source { get; init; }

    /// <summary>Relative to the project folder, and so the same in every checkout. Empty if unknown.</summary>
    [Key(1)] public string Name { get; init; } = "";

    [Key(2)] public bool IsWritable { get; init; }
}
