using MessagePack;

namespace Orchestrator.Core.Model;

[MessagePackObject]
public sealed record CustomRole : IStoreObject
{
    [Key(0)] public required string Name { get; init; }

    [Key(1)] public ObjectMeta Meta { get; init; } = new();

    /// <summary>Such as <c>update service</c>. Wildcards are expanded, so an upgrade never widens a role.</summary>
    [Key(2)] public ImmutableArray<string> Permissions { get; init; } = [];

    public string Key => Name;

    public string? UniqueName => null;

    public IStoreObject WithMeta(ObjectMeta meta) => this with { Meta = meta };
}
