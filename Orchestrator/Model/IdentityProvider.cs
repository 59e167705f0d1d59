using MessagePack;

namespace Orchestrator.Model;

/// <summary>A trusted OpenID Connect issuer.</summary>
[MessagePackObject]
public sealed record IdentityProvider : IStoreObject
{
    [Key(0)] public required string Name { get; init; }

    [Key(1)] public ObjectMeta Meta { get; init; } = new();

    public string Key => Name;

    public string? UniqueName => null;

    public IStoreObject WithMeta(ObjectMeta meta) => this with { Meta = meta };
}
