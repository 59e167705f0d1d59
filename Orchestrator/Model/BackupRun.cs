using MessagePack;

namespace Orchestrator.Model;

[MessagePackObject]
public sealed record BackupRun : IStoreObject
{
    [Key(0)] public required string Id { get; init; }

    [Key(1)] public ObjectMeta Meta { get; init; } = new();

    public string Key => Id;

    public string? UniqueName => null;

    public IStoreObject WithMeta(ObjectMeta meta) => this with { Meta = meta };
}
