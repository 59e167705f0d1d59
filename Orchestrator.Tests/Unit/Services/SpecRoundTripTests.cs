using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Contracts;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Tests.Unit.Serialization;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>Specs survive a round trip between the API's JSON and the stored form.</summary>
public sealed class SpecRoundTripTests
{
    [Test]
    public void Every_member_of_a_service_round_trips()
    {
        for (var seed = 0; seed < 50; seed++)
        {
            var spec = Sample(seed);
            Assert.That(Bytes(Reread(spec)), Is.EqualTo(Bytes(spec)), $"seed {seed}");
        }
    }

    [Test]
    public void Lists_show_a_spec_exactly_as_other_responses_do()
    {
        for (var seed = 0; seed < 50; seed++)
        {
            var json = ToJson(Sample(seed));
            Prune(json, new Random(seed));
            var (whole, partial) = (ServiceSpecMapper.ToDto(Sample(seed)), json.Deserialize(WireJson.Default.ServiceSpecDto)!);
            ServiceDto[] services = [new() { Spec = whole, PreviousSpec = partial }, new()];
            TaskDto[] tasks = [new() { Spec = whole.TaskTemplate! }, new()];
            Assert.That(JsonSerializer.Serialize(services, ListJson.Services), Is.EqualTo(JsonSerializer.Serialize(services, WireJson.Default.IReadOnlyListServiceDto)));
            Assert.That(JsonSerializer.Serialize(tasks, ListJson.Tasks), Is.EqualTo(JsonSerializer.Serialize(tasks, WireJson.Default.IReadOnlyListTaskDto)));
        }
    }

    [TestCase(ModeKind.Replicated)]
    [TestCase(ModeKind.Global)]
    [TestCase(ModeKind.ReplicatedJob)]
    [TestCase(ModeKind.GlobalJob)]
    public void Every_service_mode_round_trips(ModeKind kind)
    {
        var spec = Sample(1) with { Mode = new ServiceMode { Kind = kind } };
        Assert.That(Bytes(Reread(spec)), Is.EqualTo(Bytes(spec)));
    }

    /// <summary>Omits random members. Absent members stay absent, and present ones are unchanged.</summary>
    [Test]
    [Category("Slow")]
    public void A_partial_spec_round_trips()
    {
        for (var seed = 0; seed < 300; seed++)
            PostAndRead(seed);
    }

    private static void PostAndRead(int seed)
    {
        var random = new Random(seed);
        var posted = ToJson(Sample(random.Next(1000)));
        Prune(posted, random);
        posted["TaskTemplate"]!["ContainerSpec"] ??= new JsonObject();
        var stored = Read(posted);
        var shown = ToJson(stored);
        Assert.That(Missing(posted, shown, ""), Is.Empty, $"seed {seed}");
        Assert.That(Bytes(Read(shown)), Is.EqualTo(Bytes(stored)), $"seed {seed}");
    }

    [Test]
    public void A_node_spec_round_trips()
    {
        var spec = SampleValue.Of<NodeSpec>();
        var json = new NodeSpecDto
        {
            Name = spec.Name, Labels = spec.Labels, Role = spec.Role.Name(), Availability = spec.Availability.Name(),
        };
        Assert.That(RecordSerializer.Serialize(NodeMapper.FromDto(json)), Is.EqualTo(RecordSerializer.Serialize(spec)));
    }

    [TestCase(1, 100)]
    [TestCase(100, 100)]
    [TestCase(101, 200)]
    [TestCase(long.MaxValue, long.MaxValue)]
    public void A_duration_is_rounded_up_to_whole_ticks(long posted, long shown) =>
        Assert.That(Wire.Nanoseconds(Wire.Time(posted, "")), Is.EqualTo(shown));

    private static ServiceSpec Reread(ServiceSpec spec) => Read(ToJson(spec));

    private static ServiceSpec Read(JsonNode json) =>
        ServiceSpecMapper.FromDto(json.Deserialize(WireJson.Default.ServiceSpecDto)!);

    private static JsonNode ToJson(ServiceSpec spec) =>
        JsonSerializer.SerializeToNode(ServiceSpecMapper.ToDto(spec), WireJson.Default.ServiceSpecDto)!;

    private static byte[] Bytes(ServiceSpec spec) => RecordSerializer.Serialize(spec);

    private static ServiceSpec Sample(int seed)
    {
        var spec = SampleValue.Of<ServiceSpec>(seed);
        var resources = spec.Template.Resources! with
        {
            Reservations = spec.Template.Resources.Reservations! with
            {
                Generic = [new() { Kind = "SSD", Count = 3 }, new() { Kind = "GPU", Unit = "a" }],
            },
        };
        var container = spec.Template.Container with
        {
            Mounts = [.. spec.Template.Container.Mounts.Select(mount => mount with { Consistency = "" })],
            Profiles = new SecurityProfiles
            {
                Seccomp = SeccompMode.Custom, SeccompProfile = """{"defaultAction":"SCMP_ACT_ALLOW"}""", AppArmor = (AppArmorMode)(seed % 2),
                SeLinux = new SeLinuxLabel { User = "u", Role = "r", Type = "t", Level = "s0" },
            },
        };
        return spec with
        {
            Mode = new ServiceMode { Replicas = (ulong)seed },
            // Set by the managers, not by clients.
            MatchesEitherDay = false,
            HasAutomaticOrder = false,
            HasSafeDefaults = false,
            MayFinish = false,
            Namespace = "",
            Restrictions = default,
            Template = spec.Template with
            {
                Resources = resources,
                Container = container,
                Pod = new PodSpec
                {
                    Containers = [.. spec.Template.PodContainers().Select(member => member with { Container = container, Resources = resources })],
                },
            },
        };
    }

    private static void Prune(JsonNode node, Random random)
    {
        if (node is JsonArray array)
            foreach (var item in array.OfType<JsonObject>().Where(item => !item.ContainsKey("Spread")))
                PruneItem(item, random);
        if (node is not JsonObject map)
            return;
        foreach (var name in map.Select(member => member.Key).ToArray())
            if (name is not "TaskTemplate" && random.Next(3) == 0)
                map.Remove(name);
            else if (map[name] is { } child && name is not ("Mode" or "GenericResources" or "Seccomp" or "AppArmor" or "SELinuxContext"))
                Prune(child, random);
    }

    /// <summary>A mount needs its type, and a container of a pod its name, kind and spec.</summary>
    private static void PruneItem(JsonObject item, Random random)
    {
        if (item["ContainerSpec"] is { } container)
        {
            Prune(container, random);
            return;
        }
        var type = item["Target"] is not null ? (string?)item["Type"] : null;
        Prune(item, random);
        if (type is not null)
            item["Type"] = type;
    }

    /// <summary>The posted values that the response lacks or changes. Extra values are allowed.</summary>
    private static IEnumerable<string> Missing(JsonNode? posted, JsonNode? shown, string path) => posted switch
    {
        JsonObject map when map.Count == 0 && shown is null => [],
        JsonObject map => map.SelectMany(member => Missing(member.Value, shown?[member.Key], $"{path}.{member.Key}")),
        JsonArray array when array.Count == (shown as JsonArray)?.Count =>
            array.SelectMany((item, at) => Missing(item, shown![at], $"{path}[{at}]")),
        JsonArray { Count: 0 } when shown is null => [],
        _ => JsonNode.DeepEquals(posted, shown) ? [] : [$"{path}: posted {posted}, shown {shown}"],
    };
}
