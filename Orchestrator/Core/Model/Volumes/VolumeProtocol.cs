using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

/// <summary>Identifies a node's copy of a volume. A copy is current while it has the live data. It becomes stale when
/// it is replaced, as in a reset or a failover.</summary>
[MessagePackObject]
public sealed record VolumeReference
{
    [Key(0)] public required string Name { get; init; }

    [Key(1)] public required string EngineName { get; init; }

    /// <summary>The ID that the volume's label must have; empty if the name alone identifies the volume.</summary>
    [Key(2)] public string Id { get; init; } = "";

    /// <summary>Orders a volume's copies: roughly when this copy last became current or stale, in Unix ms.</summary>
    [Key(3)] public long Generation { get; init; }

    /// <summary>For the files of a host path; <see cref="Name"/> is then that path. Otherwise null.</summary>
    [Key(4)] public PathPlace? Place { get; init; }

    public static VolumeReference To(Volume volume) => new()
    {
        Name = volume.DisplayName, EngineName = volume.EngineName, Id = volume.IsLabelled ? volume.Id : "",
        Generation = volume.Generation,
    };

    public bool Matches(EngineVolume? found) =>
        found is not null && (Id.Length == 0 || found.Id == Id) && !IsSuperseded(found);

    /// <summary>The node knows that the copy is stale, but the managers do not, as after a cluster restore.</summary>
    public bool IsSuperseded(EngineVolume? found) =>
        found?.Identity is { IsStale: true } identity && identity.Generation > Generation;

    /// <summary>The node knows that the copy is current, but the managers do not. It must not be deleted.</summary>
    public bool HasBecomeCurrent(EngineVolume? found) =>
        found?.Identity is { IsStale: false } identity && identity.Generation > Generation;

    public string SupersededAdvice(string node)
    {
        var arguments = Name + Namespaces.Flag(EngineNames.NamespaceOf(EngineName));
        return "connect the node with the newer copy; or use the older data: swarmnet volume reset "
            + $"--node {node} --copy {EngineName} {arguments}; or {VolumeAdvice.Lost(arguments)}";
    }
}

/// <summary>
/// All pending volume removals and metadata updates for a node. Each message replaces the previous one. It is sent only
/// to agents with <see cref="AgentCapabilities.Volumes"/>, which report results in their <see cref="VolumeInventory"/>.
/// </summary>
[MessagePackObject]
public sealed record VolumeRemovalSet : ManagerMessage
{
    [Key(0)] public ImmutableArray<VolumeRemoval> Removals { get; init; } = [];

    [Key(1)] public ImmutableArray<VolumeIdentityUpdate> Identities { get; init; } = [];
}

[MessagePackObject]
public sealed record VolumeRemoval
{
    [Key(0)] public required string Id { get; init; }

    [Key(1)] public required VolumeReference Volume { get; init; }
}
