namespace Orchestrator.Client.Syntax;

/// <summary><c>[published:]target[/proto]</c> with ranges, or <c>published=8080,target=80,mode=host</c>.</summary>
public static class PublishSyntax
{
    private const string Example = "write it like published=8080,target=80,mode=host";

    public static IReadOnlyList<PortConfigDto> Parse(string text) =>
        text.Contains('=', StringComparison.Ordinal) ? [ParseLong(text)] : ParseShort(text);

    private static PortConfigDto ParseLong(string text)
    {
        var port = new PortConfigDto { Protocol = "tcp", PublishMode = "ingress" };
        foreach (var (key, value) in CsvFields.ParsePairs(text))
            Apply(port, key, value);

        // Always set, because an omitted field keeps its stored value.
        if (port.PublishMode == "host")
            (port.HostIp, port.PublishedPortEnd) = (port.HostIp ?? "", port.PublishedPortEnd ?? 0);
        return port.TargetPort > 0 ? port : throw new FormatException($"target is missing: {Example}");
    }

    private static void Apply(PortConfigDto port, string key, string? value)
    {
        switch (key)
        {
            case "target":
                port.TargetPort = ParsePort(CsvFields.Required(key, value));
                return;
            case "published" when CsvFields.Required(key, value) == "0":
                return;
            case "published":
                // With a range, each task gets one of its ports.
                var range = ParseRange(CsvFields.Required(key, value));
                port.PublishedPort = range.First;
                port.PublishedPortEnd = range.Count > 1 ? range.Last : null;
                return;
            case "host_ip":
                port.HostIp = System.Net.IPAddress.TryParse(CsvFields.Required(key, value), out var address)
                    ? address.ToString()
                    : throw new FormatException($"host_ip: \"{value}\" is not an IP address");
                return;
            case "protocol":
                port.Protocol = ParseProtocol(CsvFields.Required(key, value));
                return;
            case "mode":
                port.PublishMode =
                    MountSyntax.OneOf(key, CsvFields.Required(key, value).ToLowerInvariant(), "host", "ingress");
                return;
            case "name":
                port.Name = value;
                return;
            default:
                throw new FormatException(
                    $"unknown key \"{key}\": valid keys are published, target, protocol, mode, host_ip");
        }
    }

    private static List<PortConfigDto> ParseShort(string text)
    {
        var slash = text.IndexOf('/', StringComparison.Ordinal);
        var protocol = slash < 0 ? "tcp" : ParseProtocol(text[(slash + 1)..]);
        var parts = (slash < 0 ? text : text[..slash]).Split(':');
        if (parts.Length > 2)
            throw new FormatException("a host IP address requires mode=host and cannot be used with the routing "
                + "mesh: write it like published=8080,target=80,mode=host,host_ip=192.168.1.10");
        var target = ParseRange(parts[^1]);
        PortRange? published = parts.Length == 1 ? null : ParseRange(parts[0]);
        if (published is { } external && target.Count > 1 && external.Count != target.Count)
            throw new FormatException($"{external.Count} published ports do not match {target.Count} target ports");
        return Enumerable.Range(0, published?.Count ?? target.Count)
            .Select(i => new PortConfigDto
            {
                Protocol = protocol,
                TargetPort = target.First + (target.Count == 1 ? 0 : (uint)i),
                PublishedPort = published is { } range ? range.First + (uint)i : 0,
                PublishMode = "ingress",
            })
            .ToList();
    }

    private static PortRange ParseRange(string text) => PortRange.Parse(text, Example);

    public static uint ParsePort(string text) => PortRange.ParsePort(text, Example);

    public static string ParseProtocol(string text) =>
        MountSyntax.OneOf("protocol", text.ToLowerInvariant(), "tcp", "udp", "sctp");
}
