using System.Text.Json.Nodes;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Containers;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary><c>docker run</c> starts no second database server on the files of a service.</summary>
internal sealed class StandaloneServerTests
{
    private const string Data = """ "HostConfig": {"Binds": ["data:/var/lib/mysql"]} """;

    private CommandCluster _commands = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _commands = await CommandCluster.StartAsync();
        await _commands.SucceedAsync("service create -d --no-resolve-image --name db --constraint node.hostname==a "
            + "--mount source=data,target=/var/lib/mysql mariadb");
    }

    [TearDown]
    public async Task StopAsync() => await _commands.DisposeAsync();

    [TestCase(Data), TestCase($""" "Cmd": ["--skip-grant-tables"], {Data} """)]
    [TestCase(""" "HostConfig": {"Mounts": [{"Type": "volume", "Source": "data", "Target": "/var/lib/mysql/"}]} """)]
    public async Task A_second_server_is_refused_until_the_service_has_stopped(string fields)
    {
        Assert.That(() => Plan(fields), Throws.TypeOf<ApiException>().With.Message.Contain("two database servers on volume data"));

        await _commands.SucceedAsync("service scale -d db=0");

        Assert.That(Plan(fields), Is.EqualTo("a"));
    }

    [TestCase($""" "Cmd": ["tar", "c", "/var/lib/mysql"], {Data} """), TestCase($""" "Entrypoint": ["sh"], {Data} """)]
    [TestCase(""" "HostConfig": {"Binds": ["data:/var/lib/mysql:z,ro"]} """)]
    [TestCase(""" "HostConfig": {"Binds": ["other:/var/lib/mysql"]} """)]
    public void Other_containers_are_accepted(string fields) => Assert.That(Plan(fields), Is.EqualTo("a"));

    private string Plan(string fields)
    {
        var request = new ContainerRequest("", JsonNode.Parse($$"""{"Image": "mariadb", {{fields}} }""")!.AsObject());
        Dictionary<NodeId, NodeInventory> inventories = new() { [new NodeId("a")] = new([], null, [], []) };
        return new ContainerPlanner(request, inventories, new Dictionary<NodeId, string>(), new NodeId("a"))
            .Plan(_commands.Cluster.State, "id", DateTimeOffset.UnixEpoch).NodeId.Value;
    }
}
