using System.Net;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

internal static class EndpointValidator
{
    private const uint MaxPort = 65535;

    public static void Check(EndpointSpec endpoint)
    {
        if (endpoint.Ports.Length > Limits.Ports)
            throw ApiException.Bad($"EndpointSpec.Ports: more than the limit of {Limits.Ports} ports");
        foreach (var port in endpoint.Ports)
            Check(port);
        if (endpoint.Mode == EndpointMode.DnsRoundRobin && endpoint.Ports.Any(port => port.Mode == PublishMode.Ingress))
            throw ApiException.Bad("EndpointSpec: port published with ingress mode can't be used with dnsrr mode",
                ErrorCodes.IngressUnavailable);
        if (HasDuplicates(endpoint.Ports))
            throw ApiException.Bad("EndpointSpec: duplicate published ports provided");
    }

    private static void Check(PortConfig port)
    {
        if (port.Target is 0 or > MaxPort)
            throw ApiException.Bad(
                $"EndpointSpec.Ports.TargetPort: must be a port from 1 to {MaxPort}, not {port.Target}");
        if (port.Published > MaxPort)
            throw ApiException.Bad($"EndpointSpec.Ports.PublishedPort: must be a port up to {MaxPort} (0 = the system "
                + $"picks one), not {port.Published}");
        TextChecks.NoControls("EndpointSpec.Ports.Name", port.Name);
        if (port.PublishedEnd != 0 && (port.Published == 0 || port.PublishedEnd <= port.Published
            || port.PublishedEnd > MaxPort))
            throw ApiException.Bad($"EndpointSpec.Ports: {port.Published}-{port.PublishedEnd} is not a valid port "
                + $"range within 1 to {MaxPort}");
        if (port.HostIp.Length > 0 && !IPAddress.TryParse(port.HostIp, out _))
            throw ApiException.Bad($"EndpointSpec.Ports.HostIP: '{port.HostIp}' is not an IP address");
        if (port.Mode != PublishMode.Host && (port.PublishedEnd != 0 || port.HostIp.Length > 0))
            throw ApiException.Bad("EndpointSpec.Ports: port ranges and host IP addresses require mode=host");
    }

    /// <summary>Dynamically assigned ports never collide. With a range, each task gets a different port.</summary>
    private static bool HasDuplicates(ImmutableArray<PortConfig> ports)
    {
        HostPort[] fixedPorts =
            [.. ports.Where(port => port is { Published: not 0, PublishedEnd: 0 }).Select(HostPort.Of)];
        return fixedPorts.GroupBy(port => (port.Number, port.Protocol))
            .Any(group => group.Index().Any(entry => group.Skip(entry.Index + 1).Any(entry.Item.ClashesWith)));
    }
}
