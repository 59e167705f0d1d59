namespace Orchestrator.Core.Model;

/// <summary>The cluster's settings for domains.</summary>
[MessagePackObject]
public sealed record GatewaySettings : SingletonObject
{
    public const string OnlyKey = "gateway";

    /// <inheritdoc cref="ProxySettings.TrustedProxies"/>
    [Key(1)] public ImmutableArray<string> TrustedProxies { get; init; } = [];

    /// <inheritdoc cref="ProxySettings.ProxyProtocolPeers"/>
    [Key(2)] public ImmutableArray<string> ProxyProtocolPeers { get; init; } = [];

    /// <summary>Null for <see cref="GatewayPlacement.Default"/>.</summary>
    [Key(3)] public GatewayPlacement? Placement { get; init; }

    public override string Key => OnlyKey;
}
