using MessagePack;

namespace Orchestrator.Model;

/// <summary>Identifies a volume in a node's engine.</summary>
[MessagePackObject]
public sealed record VolumeReference
{
    /// <inheritdoc cref="Volume.PlainName"/>
    [Key(0)] public required string Name { get; init; }

    [Key(1)] public required string EngineName { get; init; }

    /// <summary>The id that its label must have; empty if any volume of that name is the right one.</summary>
    [Key(2)] public string Id { get; init; } = "";

    public static VolumeReference To(Volume volume) =>
        new() { Name = volume.PlainName, EngineName = volume.EngineName, Id = volume.IsLabelled ? volume.Id : "" };

    public bool Matches(EngineVolume? found) => found is not null && (Id.Length == 0 || found.Id == Id);
}

/// <summary>
/// All pending removals of a node; replaces the previous set. Only for agents with
/// <see cref="AgentAbilities.Volumes"/>, which respond in their <see cref="VolumeInventory"/>.
/// </summary>
[MessagePackObject]
public sealed record VolumeRemovalSet : ManagerMessage
{
    [Key(0)] public ImmutableArray<VolumeRemoval> Removals { get; init; } = [];
}

[MessagePackObject]
public sealed record VolumeRemoval
{
    [Key(0)] public required string Id { get; init; }

    [Key(1)] public required VolumeReference Volume { get; init; }
}
