namespace Orchestrator.Core.Model;

/// <summary>The nodes and TCP ports on which domains are served.</summary>
[MessagePackObject]
public sealed record GatewayPlacement
{
    public static GatewayPlacement Default { get; } = new() { HttpPort = 80, HttpsPort = 443 };

    [Key(0)] public required uint HttpPort { get; init; }

    [Key(1)] public required uint HttpsPort { get; init; }

    /// <summary>A node must meet all of them; empty for every node.</summary>
    [Key(2)] public ImmutableArray<string> Constraints { get; init; } = [];

    public bool HasDefaultPorts => HttpPort == Default.HttpPort && HttpsPort == Default.HttpsPort;

    public bool IsDefault => HasDefaultPorts && Constraints.IsEmpty;

    public uint PortOf(bool isHttps) => isHttps ? HttpsPort : HttpPort;

    public bool Uses(PortProtocol protocol, uint port) =>
        protocol == PortProtocol.Tcp && (port == HttpPort || port == HttpsPort);

    /// <returns><c>:8443</c>, or nothing for the scheme's default port</returns>
    public string UrlPort(bool isHttps) => PortOf(isHttps) == Default.PortOf(isHttps) ? "" : $":{PortOf(isHttps)}";
}
