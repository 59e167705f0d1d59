namespace Orchestrator.Contracts;

/// <summary>Defaults and validation for a service name, which is like a Kubernetes Service: a DNS name and ports that
/// lead to the tasks of its backend services. Both managers and clients apply these rules.</summary>
public static class ServiceNameRules
{
    public const int MaxServices = 100;
    public const int MaxPorts = 100;

    /// <summary>With session affinity by source IP, each port needs up to 8,192 table entries on every node.</summary>
    public const int MaxPortsBySource = 8;

    public const int MaxPerNamespace = 1000;

    private const int MaxLabelLength = 63;
    private const int MaxHostLength = 253;

    public static ServiceNameSpecDto WithDefaults(ServiceNameSpecDto spec) => spec with
    {
        Name = spec.Name ?? "",
        DnsName = string.IsNullOrEmpty(spec.DnsName) ? spec.Name ?? "" : spec.DnsName,
        Labels = spec.Labels ?? ImmutableDictionary<string, string>.Empty,
        Network = spec.Network ?? "",
        Services = [.. (spec.Services ?? []).Select(service => service ?? "")],
        Ports = [.. (spec.Ports ?? []).Select(port => WithDefaults(port ?? new ServiceNamePortDto()))],
        ExternalName = string.IsNullOrEmpty(spec.ExternalName) ? null : spec.ExternalName,
    };

    /// <summary>Compares the specs, and their collections by content. Both must name their network.</summary>
    public static bool AreSame(ServiceNameSpecDto first, ServiceNameSpecDto other)
    {
        (first, other) = (WithDefaults(first), WithDefaults(other));
        return first with { Labels = other.Labels, Services = other.Services, Ports = other.Ports } == other
            && first.Services!.SequenceEqual(other.Services!) && first.Ports!.SequenceEqual(other.Ports!)
            && first.Labels!.Count == other.Labels!.Count
            && first.Labels.All(label => other.Labels.GetValueOrDefault(label.Key) == label.Value);
    }

    /// <returns>the first error, starting with its field; null if the spec is valid</returns>
    public static string? ProblemOf(ServiceNameSpecDto spec)
    {
        spec = WithDefaults(spec);
        return DnsLabelProblem("Name", spec.Name!) ?? DnsLabelProblem("DnsName", spec.DnsName!)
            ?? (spec.Network!.Length == 0 ? "Network: a service name needs an overlay network" : null)
            ?? (spec.ExternalName is null ? ServicesProblem(spec) : ExternalProblem(spec))
            ?? PortsProblem(spec.Ports!);
    }

    private static ServiceNamePortDto WithDefaults(ServiceNamePortDto port) => port with
    {
        Name = string.IsNullOrEmpty(port.Name) ? null : port.Name,
        Protocol = string.IsNullOrEmpty(port.Protocol) ? "tcp" : port.Protocol,
        TargetPort = port.TargetPort == 0 ? port.Port : port.TargetPort,
    };

    private static string? ServicesProblem(ServiceNameSpecDto spec) => spec switch
    {
        { Services.Count: > MaxServices } => $"Services: at most {MaxServices} are allowed",
        { BySource: true, Ports.Count: > MaxPortsBySource } =>
            $"Ports: at most {MaxPortsBySource} are allowed with balancing by source",
        { Headless: true, BySource: true } => "BySource: a headless name has no load balancing",
        _ => spec.Services!.Select(BackendProblem).FirstOrDefault(problem => problem is not null)
            ?? (FindDuplicate(spec.Services!) is { } duplicate ? $"Services: {duplicate} is listed twice" : null),
    };

    /// <param name="backend">a service, or one replica of it: <c>db</c> or <c>db.1</c></param>
    private static string? BackendProblem(string backend)
    {
        var parts = backend.Split('.');
        var namesReplica = parts is [_, { Length: > 0 and < 10 } slot] && slot[0] != '0' && slot.All(char.IsAsciiDigit);
        return DnsLabelProblem("Services", namesReplica ? parts[0] : backend);
    }

    private static string? ExternalProblem(ServiceNameSpecDto spec)
    {
        var host = spec.ExternalName!.EndsWith('.') ? spec.ExternalName[..^1] : spec.ExternalName;
        var labels = host.Split('.');
        if (host.Length > MaxHostLength || !labels.All(IsDnsLabel) || labels[^1].All(char.IsAsciiDigit))
            return $"ExternalName: '{Printable(host)}' is not a host name, such as db.example.com";
        if (spec is { Services.Count: > 0 } or { Headless: true } or { PublishNotReady: true } or { BySource: true })
            return "ExternalName: an external name is only a CNAME record; it cannot have services or their settings";
        return spec.Ports!.Any(port => port.Port != port.TargetPort)
            ? "Ports: an external name is only a CNAME record; it cannot map a port to another"
            : null;
    }

    private static string? PortsProblem(IReadOnlyList<ServiceNamePortDto> ports)
    {
        if (ports.Count > MaxPorts)
            return $"Ports: at most {MaxPorts} are allowed";
        foreach (var port in ports)
        {
            if (port.Protocol is not ("tcp" or "udp" or "sctp"))
                return $"Ports: the protocol '{Printable(port.Protocol!)}' is not tcp, udp or sctp";
            if (port.Port is 0 or > ushort.MaxValue || port.TargetPort > ushort.MaxValue)
                return $"Ports: {port.Port}:{port.TargetPort} is not valid; ports range from 1 to 65535";
            // An SRV record prefixes the name with an underscore, which counts toward the DNS label's length.
            if (port.Name is { } name && (!IsDnsLabel(name) || name.Length == MaxLabelLength))
                return $"Ports: the name '{Printable(name)}' is not valid: use at most 62 letters, digits, - and _";
        }
        var duplicate = FindDuplicate(ports.Select(port => $"{port.Port}/{port.Protocol}"))
            ?? FindDuplicate(ports.Where(port => port.Name is not null).Select(port => $"{port.Name}/{port.Protocol}"));
        return duplicate is null ? null : $"Ports: {duplicate} is listed twice";
    }

    private static string? FindDuplicate(IEnumerable<string> texts) =>
        texts.GroupBy(text => text, StringComparer.OrdinalIgnoreCase).FirstOrDefault(group => group.Count() > 1)?.Key;

    private static string? DnsLabelProblem(string field, string text) => IsDnsLabel(text) ? null
        : $"{field}: '{Printable(text)}' is not a valid name: use at most {MaxLabelLength} letters, digits, - and _, "
            + "with a letter or digit at both ends";

    private static bool IsDnsLabel(string text) => text.Length is > 0 and <= MaxLabelLength
        && char.IsAsciiLetterOrDigit(text[0]) && char.IsAsciiLetterOrDigit(text[^1])
        && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    private static string Printable(string text) =>
        string.Concat(text.Take(MaxHostLength).Select(c => char.IsControl(c) ? '?' : c));
}
