using System.Globalization;
using Orchestrator.Client.Syntax;
using Orchestrator.Core.Options;
using Orchestrator.Core.Scheduling;

namespace Orchestrator.Client.Specs;

internal static class ListFlags
{
    /// <param name="resolveEnvironment">completes a bare variable name</param>
    public static IReadOnlyList<ListFlag> All(Func<string, string> resolveEnvironment) =>
    [
        .. Maps(), .. Texts(), Environment(resolveEnvironment), .. Records(), Devices(), .. OptionListFlags.All(),
        AllowFromFlag.Create(),
        new SecurityFlag
        {
            Section = FlagSection.Container, Value = "option", RemoveHelp = "a security option by its name",
        },
    ];

    private static IEnumerable<ListFlag> Maps() =>
    [
        new MapFlag("label", "Label of the service, key=value")
        {
            Section = FlagSection.General,
            Alias = "-l", RemoveHelp = "a label by its key",
            Get = spec => spec.Labels, Set = (spec, map) => spec.Labels = map,
        },
        new MapFlag("container-label", "Label of the containers, key=value")
        {
            Section = FlagSection.Container,
            RemoveHelp = "a container label by its key",
            Get = spec => spec.Container().Labels,
            Set = (spec, map) => spec.Container().Labels = map,
        },
        new MapFlag("sysctl", "Kernel parameter in the container, name=value")
        {
            Section = FlagSection.Container,
            RemoveHelp = "a kernel parameter by its name",
            Get = spec => spec.Container().Sysctls,
            Set = (spec, map) => spec.Container().Sysctls = map,
        },
    ];

    private static IEnumerable<ListFlag> Texts() =>
    [
        new OrderedFlag<string>("constraint", "Placement constraint: node.role==worker, node.labels.disk!=hdd")
        {
            Section = FlagSection.Placement,
            RemoveHelp = "a constraint; equivalent spellings match",
            Parse = text => [ResourceSyntax.ParseConstraint(text)],
            Key = Constraint.Canonicalize,
            Matches = (text, value) => Constraint.Canonicalize(text) == Constraint.Canonicalize(value),
            Get = spec => spec.Placement().Constraints,
            Set = (spec, list) => spec.Placement().Constraints = list,
        },
        new OrderedFlag<string>(ServiceOptions.Affinities.Flag[2..], ServiceOptions.Affinities.Help)
        {
            Section = FlagSection.Placement,
            RemoveHelp = "an affinity; equivalent spellings match",
            Parse = text => [text],
            Key = Affinity.Canonicalize,
            Matches = (text, value) => Affinity.Canonicalize(text) == Affinity.Canonicalize(value),
            Get = AffinityLabel.Read,
            Set = AffinityLabel.Write,
        },
        OptionListFlags.FlagOf(ServiceOptions.VolumesFrom) with
        {
            RemoveHelp = "the shared volumes of a service",
            Parse = text => [text],
            Key = source => source.Split(':')[0],
            Matches = (text, source) => text.Split(':')[0] == source.Split(':')[0],
            Get = spec => spec.Labels?.GetValueOrDefault(ServiceOptions.VolumesFrom.Label)
                ?.Split(',', StringSplitOptions.TrimEntries),
        },
        new OrderedFlag<string>("dns", "DNS server")
        {
            Section = FlagSection.Networking,
            RemoveHelp = "a DNS server", Parse = text => [ParseAddress(text)], Key = NormalizeAddress,
            Matches = (text, value) => NormalizeAddress(text) == NormalizeAddress(value),
            Get = spec => spec.Dns().Nameservers, Set = (spec, list) => spec.Dns().Nameservers = list,
        },
        new OrderedFlag<string>("dns-option", "DNS option, as in resolv.conf")
        {
            Section = FlagSection.Networking,
            RemoveHelp = "a DNS option", Parse = text => [text], Key = text => text,
            Get = spec => spec.Dns().Options, Set = (spec, list) => spec.Dns().Options = list,
        },
        new OrderedFlag<string>("dns-search", "DNS search domain")
        {
            Section = FlagSection.Networking,
            RemoveHelp = "a DNS search domain", Parse = text => [text], Key = NormalizeDomain,
            Matches = (text, value) => NormalizeDomain(text) == NormalizeDomain(value),
            Get = spec => spec.Dns().Search, Set = (spec, list) => spec.Dns().Search = list,
        },
        new OrderedFlag<string>("group", "Additional group of the user in the container")
        {
            Section = FlagSection.Container,
            RemoveHelp = "an additional group", Parse = text => [text], Key = text => text,
            Get = spec => spec.Container().Groups, Set = (spec, list) => spec.Container().Groups = list,
        },
        new OrderedFlag<string>("host", "Entry in /etc/hosts, name:ip")
        {
            Section = FlagSection.Networking,
            RemoveHelp = "a hosts entry by its name", Parse = text => [ResourceSyntax.ParseHost(text)],
            Key = text => text, Matches = MatchesHost,
            Get = spec => spec.Container().Hosts, Set = (spec, list) => spec.Container().Hosts = list,
        },
    ];

    private static OrderedFlag<string> Environment(Func<string, string> resolve) =>
        new("env", "Environment variable, NAME=value; a bare NAME takes its value from your environment")
        {
            Section = FlagSection.Container,
            Alias = "-e",
            RemoveHelp = "an environment variable by its name",
            Parse = text => [resolve(text)],
            Key = KeyValues.KeyOf,
            Get = spec => spec.Container().Env,
            Set = (spec, list) => spec.Container().Env = list,
        };

    private static OrderedFlag<string> Devices() => new(ServiceOptions.Devices.Flag[2..], ServiceOptions.Devices.Help)
    {
        Section = FlagSection.Container,
        Value = ServiceOptions.Devices.Type.Name,
        RemoveHelp = "a device by its host or container path",
        Parse = text => HostDeviceMapping.Parse(text) is null
            ? throw new FormatException($"expected {HostDeviceMapping.Syntax}")
            : [text],
        Key = text => HostDeviceMapping.Parse(text)?.Target ?? text,
        Matches = (text, device) => text == device || device.Split(':').Contains(text),
        Get = spec => spec.Labels?.GetValueOrDefault(ServiceOptions.Devices.Label)
            ?.Split(',', StringSplitOptions.TrimEntries),
        Set = (spec, devices) => spec.Labels =
            OptionFlags.With(spec.Labels, ServiceOptions.Devices, string.Join(',', devices ?? [])),
    };

    private static IEnumerable<ListFlag> Records() =>
    [
        new OrderedFlag<MountDto>(
            "mount", "Volume, bind, tmpfs or scratch mount: type=bind,source=/a,target=/b,readonly")
        {
            Section = FlagSection.Storage,
            Value = "mount", RemoveHelp = "a mount by its target", Parse = text => [MountSyntax.Parse(text)],
            Key = mount => NormalizePath(mount.Target ?? ""),
            Matches = (text, mount) => NormalizePath(text) == NormalizePath(mount.Target ?? ""),
            Get = spec => spec.Container().Mounts, Set = (spec, list) => spec.Container().Mounts = list,
        },
        new OrderedFlag<PortConfigDto>(
            "publish",
            "Port to publish on every node: 8080:80, or published=8080,target=80\n"
                + "(mode=host publishes it only on nodes that run a task)")
        {
            Section = FlagSection.Networking,
            Value = "port", Alias = "-p", RemoveHelp = "a port by its target, 80 or 80/udp",
            Parse = PublishSyntax.Parse, Key = PortKey, Matches = MatchesPort,
            Get = spec => spec.Endpoint().Ports, Set = (spec, list) => spec.Endpoint().Ports = list,
        },
        new OrderedFlag<UlimitDto>("ulimit", "Process limit (ulimit), name=soft:hard")
        {
            Section = FlagSection.Resources,
            Value = "ulimit", RemoveHelp = "a ulimit by its name", Parse = text => [ResourceSyntax.ParseUlimit(text)],
            Key = limit => limit.Name ?? "",
            Get = spec => spec.Container().Ulimits, Set = (spec, list) => spec.Container().Ulimits = list,
        },
        new OrderedFlag<GenericResourceDto>("generic-resource", "Generic resource to reserve, KIND=NUMBER")
        {
            Section = FlagSection.Resources,
            RemoveHelp = "a generic resource by its kind", Parse = text => [ResourceSyntax.ParseGeneric(text)],
            Key = ResourceSyntax.KindOf,
            Get = spec => spec.Reservations().GenericResources,
            Set = (spec, list) => spec.Reservations().GenericResources = list,
        },
        new OrderedFlag<PlacementPreferenceDto>(
            "placement-pref", "Spread tasks over the values of a label, spread=node.labels.zone")
        {
            Section = FlagSection.Placement,
            Value = "pref", RemoveHelp = "a placement preference, spread=KEY",
            Parse = text => [ResourceSyntax.ParsePreference(text)],
            Key = preference => NormalizeSpread(preference.Spread?.SpreadDescriptor ?? ""),
            Matches = (text, preference) =>
                NormalizeSpread(text) == NormalizeSpread(preference.Spread?.SpreadDescriptor ?? ""),
            Get = spec => spec.Placement().Preferences, Set = (spec, list) => spec.Placement().Preferences = list,
        },
    ];

    private static string ParseAddress(string text) => System.Net.IPAddress.TryParse(text, out _)
        ? text
        : throw new FormatException($"\"{text}\" is not an IP address");

    private static string NormalizeAddress(string text) =>
        System.Net.IPAddress.TryParse(text, out var address) ? address.ToString() : text;

    private static string NormalizeDomain(string text) => text.TrimEnd('.').ToLowerInvariant();

    private static string NormalizePath(string text) =>
        "/" + string.Join('/', text.Split('/', StringSplitOptions.RemoveEmptyEntries));

    private static string NormalizeSpread(string text) => NodeAttribute.CanonicalKey(
        (text.StartsWith("spread=", StringComparison.OrdinalIgnoreCase) ? text["spread=".Length..] : text).Trim());

    private static bool MatchesHost(string text, string line)
    {
        var at = text.IndexOfAny([':', '=']);
        var name = at < 0 ? text : text[..at];
        return line.Split(' ', 2) is [var address, var host] && host.Equals(name, StringComparison.OrdinalIgnoreCase)
            && (at < 0 || NormalizeAddress(address) == NormalizeAddress(text[(at + 1)..].Trim('[', ']')));
    }

    private static string PortKey(PortConfigDto port) =>
        string.Create(CultureInfo.InvariantCulture, $"{port.PublishedPort}:{port.TargetPort}/{port.Protocol ?? "tcp"}");

    private static bool MatchesPort(string text, PortConfigDto port)
    {
        var slash = text.IndexOf('/', StringComparison.Ordinal);
        var protocol = slash < 0 ? "tcp" : text[(slash + 1)..];
        var target = slash < 0 ? text : text[..slash];
        target = target[(target.LastIndexOf(':') + 1)..];
        return port.TargetPort.ToString(CultureInfo.InvariantCulture) == target
            && protocol.Equals(port.Protocol ?? "tcp", StringComparison.OrdinalIgnoreCase);
    }
}
