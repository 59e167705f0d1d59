using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>Signs the certificates of private domains. Nodes do not trust it. The table has at most one row.</summary>
[MessagePackObject]
public sealed record InternalCa : IStoreObject
{
    public const string OnlyKey = "internal";

    [Key(0)] public ObjectMeta Meta { get; init; } = new();

    /// <summary>PEM.</summary>
    [Key(1)] public required string Certificate { get; init; }

    /// <summary>PEM, PKCS #8. It never leaves the managers.</summary>
    [Key(2)] public required string PrivateKey { get; init; }

    public string Key => OnlyKey;

    public string? UniqueName => null;

    public IStoreObject WithMeta(ObjectMeta meta) => this with { Meta = meta };

    public override string ToString() => "internal CA";
}
