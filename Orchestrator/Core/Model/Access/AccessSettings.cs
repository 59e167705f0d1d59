namespace Orchestrator.Core.Model;

/// <summary>The keys and policy for remote access: one row, created when it is first needed.</summary>
[MessagePackObject]
public sealed record AccessSettings : SingletonObject
{
    public const string OnlyKey = "access";

    /// <summary>PEM. Separate from the nodes' CA, so that neither accepts the other's certificates.</summary>
    [Key(1)] public required string CaCertificate { get; init; }

    /// <summary>PEM (PKCS 8). A secret.</summary>
    [Key(2)] public required string CaKey { get; init; }

    /// <summary>HMAC key for the tokens and cookies that managers issue without storing them. A secret.</summary>
    [Key(3)] public ReadOnlyMemory<byte> SigningKey { get; init; }

    /// <summary><c>host:port</c> under which clients reach the API; empty for the managers' own addresses.</summary>
    [Key(4)] public ImmutableArray<string> Addresses { get; init; } = [];

    /// <summary>Registries or repository prefixes that images may come from; empty allows all.</summary>
    [Key(5)] public ImmutableArray<string> AllowedRegistries { get; init; } = [];

    /// <summary>The port on which every manager serves the API over TLS, unless its daemon has a TLS listener of its
    /// own; 0 for none.</summary>
    [Key(6)] public int TlsPort { get; init; }

    public override string Key => OnlyKey;
}
