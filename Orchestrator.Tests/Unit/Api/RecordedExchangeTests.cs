using System.Text.Json.Nodes;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Api;

/// <summary>
/// Replays exchanges between the docker client and a real engine from <c>Testdata/docker-api</c> and expects the same
/// responses. The recordings omit features that swarmnet lacks and those that the recorded engine was too old for.
/// </summary>
public sealed class RecordedExchangeTests
{
    /// <summary>Fields that an engine reports but that are of no use to a swarmnet client.</summary>
    private static readonly string[] IgnoredFields = ["GoVersion", "GitCommit", "BuildTime", "Experimental"];

    private ApiHost host = null!;

    /// <summary>With the network that the recorded cluster had.</summary>
    [SetUp]
    public async Task StartAsync()
    {
        host = await ApiHost.StartManagerAsync();
        await host.ApplyAsync(Change.Create(new SwarmNetwork
        {
            Id = new NetworkId("b2ycp3xdk4x0zclexts4lbxyr"), Meta = ApiHost.Now(), Number = 2, Subnet = "10.0.1.0/24", Gateway = "10.0.1.1",
            Spec = new NetworkSpec { Name = "ov1", Attachable = true },
        }));
    }

    [TearDown]
    public async Task StopAsync() => await host.DisposeAsync();

    private static IEnumerable<TestCaseData> Exchanges() => Cases("exchanges.jsonl");

    private static IEnumerable<TestCaseData> Specs() => Cases("service-specs.jsonl");

    [TestCaseSource(nameof(Exchanges))]
    public async Task The_response_matches_the_recording(JsonNode recorded)
    {
        await host.CreateServiceAsync("use2");
        var body = recorded["body"] is JsonObject json ? json.ToJsonString() : (string?)recorded["body"];
        var response = await host.SendAsync((string)recorded["method"]!, (string)recorded["target"]!, body);
        Assert.That(response.Status, Is.EqualTo((int)recorded["status"]!), response.Body);
        if (recorded["answer"]?["message"] is { } message)
            Assert.That(response.Message, Does.StartWith((string)message!));
        else if (recorded["answer"]?["text"] is { } text)
            Assert.That(response.Body, Is.EqualTo((string)text!));
        else if (recorded["answer"] is { } shape)
            Assert.That(Missing(shape, response.Json, ""), Is.Empty);
    }

    [TestCaseSource(nameof(Specs))]
    public async Task A_posted_service_reads_back_as_an_engine_shows_it(JsonNode recorded)
    {
        var created = await host.PostAsync("/v1.50/services/create", recorded["post"]!.ToJsonString());
        Assert.That(created.Status, Is.EqualTo(201), created.Body);
        var shown = (await host.GetAsync($"/v1.50/services/{created.Json["ID"]}?{recorded["query"]}")).Json["Spec"]!;
        Assert.That(shown.ToJsonString(), Is.EqualTo(recorded["spec"]!.ToJsonString()));
    }

    [TestCase("node", "/nodes/manager1")]
    [TestCase("worker", "/nodes/worker1")]
    [TestCase("swarm", "/swarm")]
    [TestCase("info", "/info")]
    [TestCase("version", "/version")]
    [TestCase("service", "/services/web?insertDefaults=true")]
    [TestCase("task", "/tasks/TASK")]
    [TestCase("network", "/networks/ov1?verbose=true")]
    public async Task An_object_has_every_member_that_an_engine_shows(string kind, string path)
    {
        await host.ApplyAsync(Change.Create(ApiHost.SampleNode("worker1id", "worker1")));
        var task = await PopulateAsync();
        var recorded = JsonNode.Parse(await ReadAsync("shapes.json"))![kind]!;
        var response = await host.GetAsync("/v1.50" + path.Replace("TASK", task, StringComparison.Ordinal));
        Assert.That(Missing(recorded, response.Json, kind), Is.Empty);
    }

    private async Task<string> PopulateAsync()
    {
        await host.PostAsync("/services/create", """
            {"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"a","Args":["b"],"Env":["A=1"],"Init":false,"DNSConfig":{}},
             "Resources":{"Limits":{},"Reservations":{}},"Placement":{},"Networks":[{"Target":"ov1"}]},"UpdateConfig":{"Monitor":1},
             "EndpointSpec":{"Mode":"vip"}}
            """);
        var service = host.State.ServiceNamed("web")!;
        await host.ApplyAsync(Change.Update(service with
        {
            PreviousRevision = 1,
            UpdateStatus = new UpdateStatus { StartedAt = service.Meta.CreatedAt, CompletedAt = service.Meta.CreatedAt },
        }));
        var task = await host.AddTaskAsync(service, 1, TaskState.Running, FakeNode.Id.Value);
        var isTaken = service.VirtualAddresses.Any(address => address.Address == "10.0.1.99");
        await host.ApplyAsync(Change.Update(task with
        {
            Addresses = [new NetworkAddress { Network = host.State.NetworkNamed("ov1")!.Id, Address = isTaken ? "10.0.1.98" : "10.0.1.99" }],
            Status = task.Status with
            {
                Container = new ContainerStatus { ContainerId = "c" },
                Message = "started",
                Ports = [new PortConfig { Target = 81, Published = 1, Mode = PublishMode.Host }],
            },
        }));
        return task.Id.Value;
    }

    /// <summary>Recorded members that are missing or have another type. Lists are compared by first item.</summary>
    private static IEnumerable<string> Missing(JsonNode? recorded, JsonNode? shown, string path) => recorded switch
    {
        JsonObject map => map.Where(member => !IgnoredFields.Contains(member.Key))
            .SelectMany(member => shown is JsonObject other && other.ContainsKey(member.Key)
                ? Missing(member.Value, other[member.Key], $"{path}.{member.Key}")
                : [$"{path}.{member.Key}"]),
        JsonArray { Count: > 0 } list => shown is JsonArray { Count: > 0 } other
            ? Missing(list[0], other[0], $"{path}[0]")
            : [$"{path}[0]"],
        // Null in this recording; other engines report their default pool.
        null when path.EndsWith(".DefaultAddrPool", StringComparison.Ordinal) && shown is JsonArray { Count: > 0 } => [],
        _ => recorded?.GetValueKind() == shown?.GetValueKind() || recorded is JsonValue && IsFlag(recorded) && IsFlag(shown)
            ? []
            : [$"{path} is {shown?.GetValueKind()}"],
    };

    private static bool IsFlag(JsonNode? value) =>
        value?.GetValueKind() is System.Text.Json.JsonValueKind.True or System.Text.Json.JsonValueKind.False;

    private static IEnumerable<TestCaseData> Cases(string file) =>
        File.ReadLines(PathOf(file)).Select(line => JsonNode.Parse(line)!)
            .Select(recorded => new TestCaseData(recorded).SetArgDisplayNames((string)recorded["name"]!));

    private static Task<string> ReadAsync(string file) => File.ReadAllTextAsync(PathOf(file));

    private static string PathOf(string file) =>
        Path.Combine(TestContext.CurrentContext.TestDirectory, "Testdata", "docker-api", file);
}
