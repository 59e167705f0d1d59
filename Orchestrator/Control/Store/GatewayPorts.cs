namespace Orchestrator.Control.Store;

/// <summary>Finds published ports that collide with those of the gateway, the HTTP ingress proxy.</summary>
public static class GatewayPorts
{
    private const string PortKeyPrefix = "tcp-publisher/";
    private const string RangeKeyPrefix = $"{PortKeyPrefix}range/";

    /// <summary>The gateway's nodes and listener ports.</summary>
    public static GatewayPlacement PlacementOf(StateSnapshot state) =>
        SettingsOf(state)?.Placement ?? GatewayPlacement.Default;

    public static GatewaySettings? SettingsOf(StateSnapshot state) =>
        state.All(StoredKinds.Gateway).GetValueOrDefault(GatewaySettings.OnlyKey);

    /// <summary>Indexes every numbered TCP port, because the gateway can be reconfigured to use any port.</summary>
    public static IEnumerable<string> IndexKeysOf(IStoreObject value) =>
        PortsOf(value).Where(IsNumberedTcp).Select(port => PrefixOf(port) + value.Key);

    /// <summary>The index key prefixes to scan for objects that may collide with the gateway.</summary>
    public static string[] PrefixesOf(GatewayPlacement gateway) =>
        [$"{PortKeyPrefix}{gateway.HttpPort}/", $"{PortKeyPrefix}{gateway.HttpsPort}/", RangeKeyPrefix];

    /// <summary>A standalone container has only host-mode ports, so only a gateway on all nodes collides.</summary>
    /// <returns>a port of the object that the gateway needs while any domain is routed; 0 if there is none</returns>
    public static uint CollisionOf(IStoreObject value, GatewayPlacement gateway) =>
        value is Service || gateway.Constraints.IsEmpty ? CollisionOf(PortsOf(value), gateway) : 0;

    /// <summary>Finds a colliding port, or returns 0. If placement constraints limit the gateway to some nodes,
    /// host-mode ports do not collide, because the scheduler keeps them away from those nodes.</summary>
    public static uint CollisionOf(IEnumerable<PortConfig> ports, GatewayPlacement gateway)
    {
        foreach (var port in ports)
        {
            if (!IsNumberedTcp(port) || (port.Mode == PublishMode.Host && !gateway.Constraints.IsEmpty))
                continue;
            if (Includes(port, gateway.HttpPort))
                return gateway.HttpPort;
            if (Includes(port, gateway.HttpsPort))
                return gateway.HttpsPort;
        }
        return 0;
    }

    private static IEnumerable<PortConfig> PortsOf(IStoreObject value) => value switch
    {
        Service { Spec.Endpoint.Ports: { IsEmpty: false } ports } service =>
            ports.Concat(service.IngressPorts.Where(port => IsDynamic(port, ports) && !IsDefaultPort(port))),
        StandaloneContainer { IsActive: true } container => container.Ports,
        _ => [],
    };

    /// <summary>Whether the cluster chose the port number.</summary>
    private static bool IsDynamic(PortConfig port, ImmutableArray<PortConfig> specified) =>
        specified.Any(entry => entry.Published == 0 && entry.Target == port.Target);

    /// <summary>80 and 443 count only if the spec has them, so that a stored log replays unchanged.</summary>
    private static bool IsDefaultPort(PortConfig port) => GatewayPlacement.Default.Uses(port.Protocol, port.Published);

    private static string PrefixOf(PortConfig port) =>
        port.PublishedEnd > port.Published ? RangeKeyPrefix : $"{PortKeyPrefix}{port.Published}/";

    private static bool IsNumberedTcp(PortConfig port) => port is { Protocol: PortProtocol.Tcp, Published: > 0 };

    private static bool Includes(PortConfig port, uint number) =>
        port.Published <= number && number <= Math.Max(port.Published, port.PublishedEnd);
}
