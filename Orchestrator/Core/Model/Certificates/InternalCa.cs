namespace Orchestrator.Core.Model;

/// <summary>Signs the certificates of private domains. Nodes do not trust it.</summary>
[MessagePackObject]
public sealed record InternalCa : SingletonObject
{
    public const string OnlyKey = "internal";

    /// <summary>PEM.</summary>
    [Key(1)] public required string Certificate { get; init; }

    /// <summary>PEM, PKCS #8. It never leaves the managers.</summary>
    [Key(2)] public required string PrivateKey { get; init; }

    public override string Key => OnlyKey;

    public override string ToString() => "internal CA";
}
