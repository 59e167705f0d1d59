using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>Who has the secret to it may open the page of the cluster, at each manager.</summary>
[MessagePackObject]
public sealed record PageToken : IStoreObject
{
    /// <summary>The half of the token that is no secret.</summary>
    [Key(0)] public required string Id { get; init; }

    [Key(1)] public ObjectMeta Meta { get; init; } = new();

    /// <summary>All that is kept of the secret.</summary>
    [Key(2)] public ReadOnlyMemory<byte> Digest { get; init; }

    [Key(3)] public DateTimeOffset ExpiresAt { get; init; }

    /// <summary>It shows, and changes nothing.</summary>
    [Key(4)] public bool LooksOnly { get; init; }

    public string Key => Id;

    public string? UniqueName => null;

    public IStoreObject WithMeta(ObjectMeta meta) => this with { Meta = meta };
}
