using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>Reads the placement requirements from the body of <c>POST /containers/create</c>. Pure.</summary>
internal sealed class ContainerRequest
{
    private const string ContainerModePrefix = "container:";

    /// <summary>The labels are stored in the Raft log.</summary>
    private const int MaxLabelCharacters = 256 * 1024;

    // Fields that refer to other containers: lists of names, and modes of the form container:NAME.
    private static readonly string[] ContainerListFields = ["Links", "VolumesFrom"];
    private static readonly string[] ContainerModeFields = ["NetworkMode", "PidMode", "IpcMode"];

    /// <summary>Classic Swarm's environment entries, and the labels that keep them.</summary>
    private static readonly (string Prefix, string Label)[] ExpressionLabels =
    [
        ("constraint:", "com.docker.swarm.constraints"), ("affinity:", "com.docker.swarm.affinities"),
        ("whitelist:", "com.docker.swarm.whitelists"),
    ];

    /// <exception cref="ApiException">an expression is invalid, or the request asks for rescheduling</exception>
    public ContainerRequest(string name, JsonObject body)
    {
        (Name, Body) = (name.TrimStart('/'), body);
        Spec = new ServiceSpec
        {
            Name = Name,
            Labels = body.Map("Labels").Where(label => label.Key == ServiceOptions.Strategy.Label)
                .ToImmutableSortedDictionary(StringComparer.Ordinal),
            Template = new()
            {
                Container = new() { Image = Image, Env = body.Texts("Env"), Labels = body.Map("Labels") },
                Resources = new() { Reservations = Reservations() },
            },
            Endpoint = new() { Ports = [.. FixedPorts().Distinct()] },
        };
        Validate();
    }

    public string Name { get; }

    public JsonObject Body { get; }

    /// <summary>The container as the scheduler sees it.</summary>
    public ServiceSpec Spec { get; }

    public string Image => Body.Text("Image");

    /// <summary>Containers that must be on the same node.</summary>
    public IEnumerable<string> Dependencies => HostConfig.Texts("Links").Concat(HostConfig.Texts("VolumesFrom"))
        .Concat(EndpointsOf(Body).Members().SelectMany(endpoint => endpoint.Value.Texts("Links")))
        .Select(entry => entry.Split(':')[0].TrimStart('/'))
        .Concat(ContainerModeFields.Select(mode => HostConfig.Text(mode))
            .Where(mode => mode.StartsWith(ContainerModePrefix, StringComparison.Ordinal))
            .Select(mode => mode[ContainerModePrefix.Length..]))
        .Distinct();

    public IEnumerable<string> Networks => NetworkNames(Body).Where(name => PredefinedNetworks.NameOf(name) is null);

    public IEnumerable<string> Volumes => VolumesOf(Body);

    public bool MountsHostPaths => Sources(HostConfig, "bind").Any();

    private JsonNode? HostConfig => Body.Field("HostConfig");

    public static IEnumerable<string> VolumesOf(JsonNode body) =>
        Sources(body.Field("HostConfig"), "volume").Distinct();

    public static JsonNode? EndpointsOf(JsonNode body) => body.Field("NetworkingConfig").Field("EndpointsConfig");

    /// <summary>The primary network comes first.</summary>
    public static IEnumerable<string> NetworkNames(JsonNode body) =>
        EndpointsOf(body).Members().Select(endpoint => endpoint.Key)
            .Prepend(body.Field("HostConfig").Text("NetworkMode"))
            .Where(name => name is not ("" or "default")
                && !name.StartsWith(ContainerModePrefix, StringComparison.Ordinal))
            .Distinct();

    /// <summary>The message is Docker's.</summary>
    public static ApiException NameConflict(string name, string id) => ApiException.Conflict(
        $"Conflict. The container name \"/{name}\" is already in use by container \"{id}\". You have to remove (or "
        + "rename) that container to be able to reuse that name.");

    public JsonObject ToEngine(string id, string node)
    {
        var body = Body.DeepClone().AsObject();
        MoveExpressionsToLabels(body, body.Map("Labels").SetItem(LabelNames.StandaloneId, id));
        RemoveNodePrefixes(body, node);
        return body;
    }

    private static void MoveExpressionsToLabels(JsonObject body, ImmutableSortedDictionary<string, string> labels)
    {
        var env = body.Texts("Env");
        foreach (var (prefix, label) in ExpressionLabels)
        {
            var entries = env.Where(entry => entry.StartsWith(prefix, StringComparison.Ordinal)).ToArray();
            if (entries.Length == 0)
                continue;
            var earlier = labels.TryGetValue(label, out var list) ? OptionTypes.JsonList.Parse(list).Value : [];
            labels = labels.SetItem(
                label, earlier.Union(entries.Select(entry => entry[prefix.Length..])).ToJson().ToJsonString());
            env = env.RemoveAll(entries.Contains);
            body.Set("Env", env.ToJson());
        }
        body.Set("Labels", labels.ToJson());
    }

    /// <summary>Clients may name another container <c>NODE/NAME</c>, but its engine knows only NAME.</summary>
    private static void RemoveNodePrefixes(JsonObject body, string node)
    {
        var sections = EndpointsOf(body).Members().Select(endpoint => endpoint.Value).Append(body.Field("HostConfig"));
        foreach (var section in sections.OfType<JsonObject>())
        {
            foreach (var list in ContainerListFields.Where(list => section.Field(list) is JsonArray))
                section.Set(list, section.Texts(list).Select(entry => Without($"{node}/", entry)).ToJson());
            foreach (var mode in ContainerModeFields.Where(mode => section.Field(mode) is not null))
                section.Set(mode, section.Text(mode).Replace($"{ContainerModePrefix}{node}/", ContainerModePrefix));
        }

        static string Without(string prefix, string text)
        {
            var name = text.TrimStart('/');
            return name.StartsWith(prefix, StringComparison.Ordinal) ? name[prefix.Length..] : text;
        }
    }

    private void Validate()
    {
        var container = Spec.Template.Container;
        if (Image.Length == 0)
            throw ApiException.Bad("Image: no image is specified");
        if (container.Labels.Sum(label => label.Key.Length + label.Value.Length) > MaxLabelCharacters)
            throw ApiException.Bad($"Labels: more than the limit of {MaxLabelCharacters} characters in total");
        if (container.Env.Contains("reschedule:on-node-failure")
            || container.Labels.GetValueOrDefault("com.docker.swarm.reschedule-policies", "")
                .Contains("on-node-failure", StringComparison.Ordinal))
            throw ApiException.Bad("standalone containers are not rescheduled: use 'docker service create' instead");
        VariableValues.RejectHidden("Env", container.Env, stored: []);
        EngineCommands.RejectHidden(Body);
        if (OptionRules.Validate(Spec) is { } problem)
            throw ApiException.Bad(problem);
        SpecValidator.ValidateExpressions(Spec, stored: []);
    }

    /// <summary>A limit reserves its amount, as in classic Swarm, unless a smaller reservation is given.</summary>
    private NodeResources Reservations()
    {
        var reserved = HostConfig.Number("MemoryReservation");
        var memory = reserved > 0 ? reserved : HostConfig.Number("Memory");
        return new() { MemoryBytes = Math.Max(0, memory), NanoCpus = NanoCpuLimit() };
    }

    private long NanoCpuLimit()
    {
        var nanoCpus = HostConfig.Number("NanoCpus");
        if (nanoCpus > 0)
            return nanoCpus;
        var period = HostConfig.Number("CpuPeriod");
        return (long)Math.Clamp(1e9 * HostConfig.Number("CpuQuota") / (period > 0 ? period : 100_000), 0, 1e15);
    }

    /// <summary>Ranges are left out: the engine picks a free port of a range.</summary>
    private IEnumerable<PortConfig> FixedPorts()
    {
        var bindings = HostConfig.Text("NetworkMode") == NodeNetworks.Host
            ? Body.Field("ExposedPorts").Members().Select(port => (port.Key, Number: port.Key.Split('/')[0], Ip: ""))
            : HostConfig.Field("PortBindings").Members().SelectMany(port => port.Value.Items()
                .Select(binding => (port.Key, Number: binding.Text("HostPort"), Ip: binding.Text("HostIp"))));
        foreach (var (key, text, ip) in bindings)
            if (ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0)
                yield return HostPortOf(key.Split('/') is [_, var protocol] ? protocol : "", number, ip);
    }

    public static PortConfig HostPortOf(string protocol, uint number, string ip) => new()
    {
        Protocol = protocol switch { "udp" => PortProtocol.Udp, "sctp" => PortProtocol.Sctp, _ => PortProtocol.Tcp },
        Target = number,
        Published = number,
        Mode = PublishMode.Host,
        HostIp = IPAddress.TryParse(ip, out var address) && !address.IsWildcard() ? address.ToString() : "",
    };

    private static IEnumerable<string> Sources(JsonNode? host, string type) => host.Texts("Binds")
        .Where(bind => bind.Contains(':') && bind.StartsWith('/') == (type == "bind"))
        .Select(bind => bind.Split(':')[0])
        .Concat(host.Field("Mounts").Items().Where(mount => mount.Text("Type") == type)
            .Select(mount => mount.Text("Source")))
        .Where(source => source.Length > 0);
}
