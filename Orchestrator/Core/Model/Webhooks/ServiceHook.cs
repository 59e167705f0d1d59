using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>Whoever knows its secret address may give the service another version of its image.</summary>
[MessagePackObject]
public sealed record ServiceHook : IStoreObject
{
    [Key(0)] public required HookId Id { get; init; }

    [Key(1)] public ObjectMeta Meta { get; init; } = new();

    [Key(2)] public required ServiceId ServiceId { get; init; }

    /// <summary>All that is kept of the secret in the address.</summary>
    [Key(3)] public ReadOnlyMemory<byte> Hash { get; init; }

    public string Key => Id.Value;

    public string? UniqueName => null;

    public IStoreObject WithMeta(ObjectMeta meta) => this with { Meta = meta };
}
