using System.Globalization;

namespace Orchestrator.Client.Commands.Services;

/// <summary>Ports as lists show them.</summary>
internal static class ShownPorts
{
    private const string Host = "host";

    /// <summary><c>*:8080->80/tcp</c> for the whole cluster, the same with <c>(host)</c> where a task runs.</summary>
    public static string OfService(ServiceDto service)
    {
        var everywhere = (service.Endpoint.Ports ?? []).Where(port => port.PublishMode != Host);
        var onHosts = (service.Spec.EndpointSpec?.Ports ?? []).Where(port => port.PublishMode == Host);
        return string.Join(", ", Rows(everywhere).Concat(onHosts.Select(port => Describe(port) + " (host)")));
    }

    public static string OfTask(IReadOnlyList<PortConfigDto>? ports) =>
        string.Join(',', (ports ?? []).Select(Describe));

    /// <summary>Ports in a row are one entry, <c>*:8080-8082->80-82/tcp</c>, by the very rules of docker.</summary>
    private static IEnumerable<string> Rows(IEnumerable<PortConfigDto> ports)
    {
        var row = new List<PortConfigDto>();
        foreach (var port in ports.OrderBy(port => port.Protocol, StringComparer.Ordinal)
            .ThenBy(port => port.PublishedPort))
        {
            if (row.Count > 0 && !Continues(row[0], row[^1], port))
            {
                yield return Describe(row[0], row[^1]);
                row.Clear();
            }
            row.Add(port);
        }
        if (row.Count > 0)
            yield return Describe(row[0], row[^1]);
    }

    private static bool Continues(PortConfigDto first, PortConfigDto last, PortConfigDto port) =>
        port.Protocol == last.Protocol && port.PublishedPort <= last.PublishedPort + 1
        && (port.TargetPort == last.TargetPort + 1
            || (port.TargetPort == last.TargetPort && last.TargetPort == first.TargetPort));

    private static string Describe(PortConfigDto first, PortConfigDto last) =>
        $"*:{Range(first.PublishedPort, last.PublishedPort)}->{Range(first.TargetPort, last.TargetPort)}"
        + $"/{first.Protocol ?? "tcp"}";

    private static string Range(uint first, uint last) => first == last
        ? Invariantly.Text(first)
        : string.Create(CultureInfo.InvariantCulture, $"{first}-{last}");

    private static string Describe(PortConfigDto port)
    {
        var target = string.Create(CultureInfo.InvariantCulture, $"{port.TargetPort}/{port.Protocol ?? "tcp"}");
        var address = port.HostIp is not { Length: > 0 } ip ? "*"
            : ip.Contains(':', StringComparison.Ordinal) ? $"[{ip}]" : ip;
        if (port.PublishedPort == 0)
            return $"{address}->{target}";
        var end = port.PublishedPortEnd is null or 0 ? "" : string.Create(
            CultureInfo.InvariantCulture, $"-{port.PublishedPortEnd}");
        return string.Create(CultureInfo.InvariantCulture, $"{address}:{port.PublishedPort}{end}->{target}");
    }
}
