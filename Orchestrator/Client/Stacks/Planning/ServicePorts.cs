using System.Net;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

internal static class ServicePorts
{
    private const string Key = "ports";
    private const string Example = "use a value such as \"8080:80\" or \"53:53/udp\"";
    private const int MaxPorts = 1000;

    public static IReadOnlyList<PortConfigDto>? Of(Section service, bool isCompose)
    {
        var ports = new List<PortConfigDto>();
        foreach (var item in service.Items(Key))
        {
            try
            {
                if (item is YamlText text)
                    ports.AddRange(ParseShort(text, isCompose));
                else if (service.Of(item, service.PathOf(Key)) is { } part)
                    ports.AddRange(ParseLong(part, isCompose));
            }
            catch (FormatException e)
            {
                service.Error(Key, e.Message, item.Location);
            }
            if (ports.Count > MaxPorts)
            {
                service.Error(Key, $"a service can publish at most {MaxPorts} ports");
                return null;
            }
        }
        return ports.Count == 0 ? null
            : [.. ports.OrderBy(port => port.PublishedPort).ThenBy(port => port.TargetPort)];
    }

    private static IEnumerable<PortConfigDto> ParseShort(YamlText text, bool isCompose)
    {
        var spec = ShortPort.Of(text.Text);
        var protocol = ParseProtocol(spec.Protocol);
        var target = ParseRange(spec.Target);
        var published = spec.Published.Length > 0 ? ParseRange(spec.Published) : (PortRange?)null;
        if (spec.HostIp.Length > 0 && !IPAddress.TryParse(spec.HostIp, out _))
            throw new FormatException($"\"{Excerpt.Of(text.Text)}\" has too many parts: {Example}");
        var address = spec.HostIp.Length > 0 ? ParseAddress(spec.HostIp) : "";
        var isHostMode = IsSpecific(address);
        if (published is { } external && target.Count > 1 && external.Count != target.Count)
            throw new FormatException(
                $"{external.Count} published ports do not match {target.Count} container ports");
        // Under Docker Compose, each container gets one port of the range.
        if (isCompose && published is { Count: > 1 } choices && target.Count == 1)
            return
            [
                new PortConfigDto
                {
                    Protocol = protocol, TargetPort = target.First, PublishMode = "host", HostIp = address,
                    PublishedPort = choices.First, PublishedPortEnd = choices.Last,
                },
            ];
        return Enumerable.Range(0, published?.Count ?? target.Count).Select(i => new PortConfigDto
        {
            Protocol = protocol,
            TargetPort = target.First + (target.Count == 1 ? 0 : (uint)i),
            PublishedPort = published is { } range ? range.First + (uint)i : 0,
            PublishMode = isHostMode ? "host" : "ingress",
            HostIp = isHostMode ? address : null,
            PublishedPortEnd = isHostMode ? 0 : null,
        });
    }

    private static IEnumerable<PortConfigDto> ParseLong(Section port, bool isCompose)
    {
        var target = ParseRange(
            port.Text("target") ?? throw new FormatException("target is missing: specify the container port"));
        var published = port.Text("published") is { Length: > 0 } text and not "0" ? ParseRange(text) : default;
        var mode = Mode(port);
        var address = port.Text("host_ip") is { Length: > 0 } spec ? ParseAddress(spec) : "";
        if (IsSpecific(address) || (isCompose && published.Count > 1))
            mode = "host";
        var planned = new PortConfigDto
        {
            Name = port.Text("name"),
            Protocol = ParseProtocol(port.Text("protocol") ?? ""),
            TargetPort = target.First,
            PublishedPort = published.First,
            PublishMode = mode,
        };
        port.Text("app_protocol"); // a remark for readers, also under Docker Compose
        port.ReportUnknownKeys();
        if (target.Count > 1)
            throw new FormatException("target must be a single port: for a range, use \"8080-8082:80-82\"");
        if (mode == "host")
        {
            // Always set, because an omitted field keeps its stored value.
            planned.HostIp = address;
            planned.PublishedPortEnd = published.Count > 1 ? published.Last : 0;
        }
        else if (published.Count > 1)
        {
            throw new FormatException(
                "published must be a single port: a range requires mode: host, where each task gets one of its ports");
        }
        return [planned];
    }

    private static string ParseAddress(string text) => IPAddress.TryParse(text, out var address)
        ? address.ToString()
        : throw new FormatException($"host_ip: \"{Excerpt.Of(text)}\" is not a valid IP address");

    /// <summary>A specific address needs host mode, because the routing mesh listens on all addresses.</summary>
    private static bool IsSpecific(string address) => address is not ("" or "0.0.0.0" or "::");

    private static string Mode(Section port)
    {
        // An old manual documents "overlay", and Docker engines have always treated it as ingress.
        if (port.Text("mode") != "overlay")
            return port.Choice("mode", "ingress", "host") ?? "ingress";
        port.Warning("mode", "overlay is not a valid mode, so ingress is used instead");
        return "ingress";
    }

    private static string ParseProtocol(string text) => text.ToLowerInvariant() switch
    {
        "" or "tcp" => "tcp",
        "udp" => "udp",
        "sctp" => "sctp",
        _ => throw new FormatException($"\"{Excerpt.Of(text)}\" is not a valid protocol: use tcp, udp or sctp"),
    };

    private static PortRange ParseRange(string text)
    {
        var range = PortRange.Parse(Excerpt.Of(text), Example);
        return range.Count <= MaxPorts
            ? range
            : throw new FormatException($"the range {text} has more than {MaxPorts} ports");
    }
}
