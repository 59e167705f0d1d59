namespace Orchestrator.Control.Store;

/// <summary>Finds published ports that collide with those of the gateway, the HTTP ingress proxy.</summary>
public static class GatewayPorts
{
    private const string PortKeyPrefix = "tcp-publisher/";
    private const string RangeKeyPrefix = $"{PortKeyPrefix}range/";

    public static GatewayPlacement PlacementOf(StateSnapshot state) =>
        SettingsOf(state)?.Placement ?? GatewayPlacement.Default;

    public static GatewaySettings? SettingsOf(StateSnapshot state) =>
        state.All(StoredKinds.Gateway).GetValueOrDefault(GatewaySettings.OnlyKey);

    /// <summary>The object's keys (claims) in the store's index: all TCP ports, as the gateway's can change.</summary>
    public static IEnumerable<string> ClaimsOf(IStoreObject value) =>
        PortsOf(value).Where(IsFixedTcp).Select(port => PrefixOf(port) + value.Key);

    /// <summary>The index key prefixes under which all objects that may collide are found.</summary>
    public static string[] PrefixesOf(GatewayPlacement gateway) =>
        [$"{PortKeyPrefix}{gateway.HttpPort}/", $"{PortKeyPrefix}{gateway.HttpsPort}/", RangeKeyPrefix];

    /// <summary>If the gateway runs only on some nodes, the scheduler keeps host-mode ports away from those.</summary>
    /// <returns>a port that the object cannot publish while any domain exists, or 0</returns>
    public static uint CollisionOf(IStoreObject value, GatewayPlacement gateway) =>
        value is Service || gateway.Constraints.IsEmpty ? CollisionOf(PortsOf(value), gateway) : 0;

    /// <inheritdoc cref="CollisionOf(IStoreObject, GatewayPlacement)"/>
    public static uint CollisionOf(IEnumerable<PortConfig> ports, GatewayPlacement gateway)
    {
        foreach (var port in ports)
        {
            if (!IsFixedTcp(port) || (port.Mode == PublishMode.Host && !gateway.Constraints.IsEmpty))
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
            ports.Concat(service.IngressPorts.Where(port => IsDynamic(port, ports))),
        StandaloneContainer { IsActive: true } container => container.Ports,
        _ => [],
    };

    /// <summary>A dynamically assigned port. Excludes 80 and 443, which version 0.3 checks only in specs.</summary>
    private static bool IsDynamic(PortConfig port, ImmutableArray<PortConfig> specified) =>
        !GatewayPlacement.Default.Uses(port.Protocol, port.Published)
        && specified.Any(entry => entry.Published == 0 && entry.Target == port.Target);

    private static string PrefixOf(PortConfig port) =>
        port.PublishedEnd > port.Published ? RangeKeyPrefix : $"{PortKeyPrefix}{port.Published}/";

    private static bool IsFixedTcp(PortConfig port) => port is { Protocol: PortProtocol.Tcp, Published: > 0 };

    private static bool Includes(PortConfig port, uint number) =>
        port.Published <= number && number <= Math.Max(port.Published, port.PublishedEnd);
}
