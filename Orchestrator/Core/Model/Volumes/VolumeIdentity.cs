using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>
/// The part of a <see cref="Volume"/> that its node stores beside the data, so that it outlives the managers' state.
/// </summary>
[MessagePackObject]
public sealed record VolumeIdentity
{
    private const int MaxSlots = 32;

    [Key(0)] public required string Id { get; init; }

    /// <inheritdoc cref="Volume.Name"/>
    [Key(1)] public required string Name { get; init; }

    /// <inheritdoc cref="Volume.Origin"/>
    [Key(2)] public string Origin { get; init; } = "";

    /// <inheritdoc cref="Volume.Generation"/>
    [Key(3)] public long Generation { get; init; }

    [Key(4)] public bool IsStale { get; init; }

    [Key(5)] public bool IsPerNode { get; init; }

    /// <inheritdoc cref="Volume.Slots"/>
    [Key(6)] public ImmutableArray<string> Slots { get; init; } = [];

    /// <summary>A manager's signature of the other fields.</summary>
    [Key(7)] public string Signature { get; init; } = "";

    /// <inheritdoc cref="Volume.IsIncomplete"/>
    [Key(8)] public bool IsIncomplete { get; init; }

    public static VolumeIdentity Of(Volume copy) => new()
    {
        Id = copy.Id, Name = copy.Name, Origin = copy.Origin, Generation = copy.Generation, IsStale = copy.IsStale,
        IsPerNode = copy.IsPerNode, Slots = [.. copy.Slots.Take(MaxSlots)], IsIncomplete = copy.IsIncomplete,
    };

    /// <summary>Managers that were restored from a backup must not overwrite a later identity.</summary>
    public bool Replaces(VolumeIdentity? stored) =>
        stored is null || (stored.Generation <= Generation && stored.Signature != Signature);
}

/// <summary>Tells a node to store an identity, as soon as the volume exists.</summary>
[MessagePackObject]
public sealed record VolumeIdentityUpdate
{
    [Key(0)] public required VolumeReference Volume { get; init; }

    [Key(1)] public required VolumeIdentity Identity { get; init; }
}
