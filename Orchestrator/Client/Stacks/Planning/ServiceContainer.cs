using System.Net;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Stacks.Planning;

internal static class ServiceContainer
{
    public static ContainerSpecDto Of(string key, Section service, Stack stack)
    {
        // As in Docker, a capability that is both added and dropped is added.
        var added = Capabilities(service, "cap_add");
        var dropped = Capabilities(service, "cap_drop").Except(added).ToImmutableArray();
        return new ContainerSpecDto
        {
            Image = Image(key, service, stack),
            Labels = stack.Naming.Label(Labels(service, stack.Project)),
            // The API cannot distinguish an empty list from null; one empty string clears the image's entrypoint.
            Command = CommandLine(service, "entrypoint") ?? (service.Has("entrypoint") ? [""] : null),
            Args = CommandLine(service, "command"),
            Hostname = service.Text("hostname"),
            Env = ServiceVariables.Of(service, stack.Project),
            Dir = service.Text("working_dir"),
            User = service.Text("user"),
            Groups = service.List("group_add"),
            Init = service.Flag("init"),
            StopSignal = service.Text("stop_signal"),
            StopGracePeriod = service.Duration("stop_grace_period"),
            Tty = service.Flag("tty") ?? false,
            OpenStdin = service.Flag("stdin_open") ?? false,
            ReadOnly = service.Flag("read_only") ?? false,
            Mounts = new ServiceMounts(service, stack).All(),
            Healthcheck = service.ReadChild("healthcheck", health => Health(health, stack.IsCompose)),
            Hosts = Hosts(service),
            DnsConfig = Dns(service),
            Sysctls = service.Map("sysctls"),
            CapabilityAdd = added.IsEmpty ? null : added,
            CapabilityDrop = dropped.IsEmpty ? null : dropped,
            Ulimits = Ulimits(service),
            OomScoreAdj = service.Integer("oom_score_adj", min: -1000) ?? 0,
        };
    }

    /// <summary>The generated image name of a service without <c>image</c>; null if it has no build section.</summary>
    private static string? BuiltName(string key, Section service, Stack stack)
    {
        var name = stack.Naming.NameOf(key).ToLowerInvariant();
        if (!service.Has("build"))
            return null;
        stack.GeneratedImages.Add($"{name}:latest");
        return name;
    }

    public static string? Image(string key, Section service, Stack stack)
    {
        if ((service.Text("image") ?? BuiltName(key, service, stack)) is not { Length: > 0 } text)
        {
            service.Error("no image is specified: add image: NAME:TAG");
            return null;
        }
        // An absolute path names a host program, for nodes that run processes instead of containers.
        if (text[0] == '/' || ImageName.IsDigest(text))
            return text;
        if (ImageName.IsDigest($"sha256:{text}")) // an image's ID
            return $"sha256:{text}";
        if (!ImageName.TryParse(text, out var image))
        {
            service.Error("image", $"\"{Excerpt.Of(text)}\" is not a valid image name: use a lowercase name such as "
                + "nginx:1.27 or registry.example/team/app:2");
            return null;
        }
        return image switch
        {
            { Digest.Length: > 0 } => text,
            { Tag.Length: > 0 } => ImageName.AsListedByEngine(text),
            _ => $"{ImageName.AsListedByEngine(text)}:latest",
        };
    }

    private static SortedDictionary<string, string> Labels(Section service, ProjectSources project)
    {
        var labels = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in ServiceVariables.FromFiles(service, "label_file", project))
            labels[name] = value ?? "";
        foreach (var (name, value) in service.Map("labels") ?? ImmutableSortedDictionary<string, string>.Empty)
            labels[name] = value;
        return labels;
    }

    public static IReadOnlyList<string>? CommandLine(Section service, string key)
    {
        if (service.Find(key) is not YamlText text)
            return service.List(key);
        try
        {
            var words = ShellWords.Split(text.Text);
            if (CountEscapes(text.Text) > words.Sum(CountEscapes))
                service.Warning(key, @"\n and \t lose their backslash, as with docker stack deploy. For a line "
                    + "break or a tab, write the command as a list");
            return words.Count > 0 ? words : null;
        }
        catch (FormatException e)
        {
            service.Error(key, $"{e.Message}; to avoid nested quotes, use a list: [\"sh\", \"-c\", \"…\"]");
            return null;
        }
    }

    private static int CountEscapes(string text) => text.AsSpan().Count(@"\n") + text.AsSpan().Count(@"\t");

    private static HealthcheckDto Health(Section health, bool isCompose)
    {
        var isDisabled = health.Flag("disable") ?? false;
        var test = health.Find("test") is YamlText line ? ["CMD-SHELL", line.Text] : health.List("test");
        if (isDisabled && test is not null)
            health.Error("disable", "cannot be combined with test: remove one of the two keys");
        if (test is not (null or ["NONE" or "CMD" or "CMD-SHELL", ..]))
            health.Error("test", "the list must start with CMD, CMD-SHELL or NONE, as in [\"CMD\", \"pg_isready\"]");
        if (isCompose && health.Has("start_interval") && !health.Has("start_period"))
            health.Error("start_interval", "applies only during the start period: add start_period");
        return new HealthcheckDto
        {
            Test = isDisabled ? ["NONE"] : test,
            Interval = health.Duration("interval") ?? 0,
            Timeout = health.Duration("timeout") ?? 0,
            StartPeriod = health.Duration("start_period") ?? 0,
            StartInterval = health.Duration("start_interval") ?? 0,
            Retries = (int)Math.Min(int.MaxValue, health.Integer("retries") ?? 0),
        };
    }

    /// <summary>Converts <c>extra_hosts</c> (<c>name:ip</c>, <c>name=ip</c> or a map) to hosts file lines.</summary>
    private static List<string>? Hosts(Section service)
    {
        const string key = "extra_hosts";
        var lines = new List<string>();
        foreach (var item in service.Find(key) is { } hosts ? ShortForms.Hosts(hosts).Items : [])
        {
            if (item is not YamlText text)
                service.Error(key, $"expected a string, but found {Excerpt.Kind(item)}", item.Location);
            else if (ShortHost.Of(text.Text) is { Name.Length: > 0 } host && host.Addresses.All(address =>
                address == ContainerSpecDto.HostGateway || IPAddress.TryParse(address, out _)))
                lines.AddRange(host.Addresses.Select(address => $"{address} {host.Name}"));
            else
                service.Error(
                    key, $"\"{Excerpt.Of(text.Text)}\": expected NAME:ADDRESS, such as db:10.0.0.5", text.Location);
        }
        return lines.Count > 0 ? lines : null;
    }

    private static DnsConfigDto? Dns(Section service)
    {
        var dns = new DnsConfigDto
        {
            Nameservers = service.List("dns"),
            Search = service.List("dns_search"),
            Options = service.List("dns_opt"),
        };
        return dns == new DnsConfigDto() ? null : dns;
    }

    private static ImmutableArray<string> Capabilities(Section service, string key)
    {
        var names = service.Texts(key).Select(text => SecurityOptions.NormalizeCapability(text.Text.Trim()))
            .Distinct().Order(StringComparer.Ordinal).ToImmutableArray();
        return names.Contains(SecurityOptions.AllCapabilities) ? [SecurityOptions.AllCapabilities] : names;
    }

    private static List<UlimitDto>? Ulimits(Section service)
    {
        if (service.Child("ulimits") is not { } limits)
            return null;
        var planned = new List<UlimitDto>();
        foreach (var entry in limits.Entries.OrderBy(entry => entry.Key, StringComparer.Ordinal))
        {
            // A limit is either one number for both values, or a map with "soft" and "hard".
            var single = entry.Value is YamlText ? limits.Integer(entry.Key, min: -1) : null;
            var map = entry.Value is YamlText ? null : limits.Child(entry.Key);
            var (soft, hard) = (single ?? map?.Integer("soft", min: -1), single ?? map?.Integer("hard", min: -1));
            map?.ReportUnknownKeys();
            if (map is not null && (soft is null || hard is null))
                limits.Error(entry.Key, "both limits are required, as in { soft: 20000, hard: 40000 }");
            planned.Add(new UlimitDto { Name = entry.Key, Soft = soft ?? 0, Hard = hard ?? 0 });
        }
        return planned;
    }
}
