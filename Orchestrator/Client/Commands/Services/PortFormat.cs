using System.Globalization;

namespace Orchestrator.Client.Commands.Services;

internal static class PortFormat
{
    /// <summary><c>*:8080->80/tcp</c> for an ingress port; a host-mode port also gets <c>(host)</c>.</summary>
    public static string OfService(ServiceDto service)
    {
        var ingress = (service.Endpoint.Ports ?? []).Where(port => port.PublishMode != "host");
        var onHosts = (service.Spec.EndpointSpec?.Ports ?? []).Where(port => port.PublishMode == "host");
        return string.Join(", ", MergeRanges(ingress).Concat(onHosts.Select(port => Describe(port) + " (host)")));
    }

    public static string OfTask(IReadOnlyList<PortConfigDto>? ports) =>
        string.Join(',', (ports ?? []).Select(Describe));

    /// <summary>Merges consecutive ports by docker's rules: <c>*:8080-8082->80-82/tcp</c>.</summary>
    private static IEnumerable<string> MergeRanges(IEnumerable<PortConfigDto> ports)
    {
        var range = new List<PortConfigDto>();
        foreach (var port in ports.OrderBy(port => port.Protocol, StringComparer.Ordinal)
            .ThenBy(port => port.PublishedPort))
        {
            if (range.Count > 0 && !Continues(range[0], range[^1], port))
            {
                yield return Describe(range[0], range[^1]);
                range.Clear();
            }
            range.Add(port);
        }
        if (range.Count > 0)
            yield return Describe(range[0], range[^1]);
    }

    private static bool Continues(PortConfigDto first, PortConfigDto last, PortConfigDto port) =>
        port.Protocol == last.Protocol && port.PublishedPort <= last.PublishedPort + 1
        && (port.TargetPort == last.TargetPort + 1
            || (port.TargetPort == last.TargetPort && last.TargetPort == first.TargetPort));

    private static string Describe(PortConfigDto first, PortConfigDto last) =>
        $"*:{Range(first.PublishedPort, last.PublishedPort)}->{Range(first.TargetPort, last.TargetPort)}"
        + $"/{first.Protocol ?? "tcp"}";

    private static string Range(uint first, uint last) => first == last ? Numbers.Text(first) : $"{first}-{last}";

    private static string Describe(PortConfigDto port)
    {
        var target = string.Create(CultureInfo.InvariantCulture, $"{port.TargetPort}/{port.Protocol ?? "tcp"}");
        var ip = port.HostIp is { Length: > 0 } ? port.HostIp : "*";
        var address = ip.Contains(':', StringComparison.Ordinal) ? $"[{ip}]" : ip;
        if (port.PublishedPort == 0)
            return $"{address}->{target}";
        var end = port.PublishedPortEnd is null or 0 ? "" : $"-{port.PublishedPortEnd}";
        return string.Create(CultureInfo.InvariantCulture, $"{address}:{port.PublishedPort}{end}->{target}");
    }
}
