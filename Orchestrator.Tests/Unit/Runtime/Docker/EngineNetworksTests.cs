using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

/// <summary>The requests that attach tasks to cluster networks on a Docker engine.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class EngineNetworksTests
{
    private static readonly RuntimeNetwork Front = new(new NetworkId("net1"), "my_net", "gate@1 addr@10.0.1.5");
    private static readonly RuntimeNetwork Back = new(new NetworkId("net2"), "back", "gate@0 addr@10.0.2.5");

    private readonly NetworkedEngine _engine = new();

    [TestCase("1.43", false, TestName = "An_engine_before_1_44_is_told_of_further_networks_after_the_creation")]
    [TestCase("1.44", true, TestName = "An_engine_from_1_44_on_is_told_of_all_networks_at_the_creation")]
    public async Task Networks_are_made_and_joined(string api, bool atOnce)
    {
        await using var engine = await FakeEngine.StartAsync(_engine.ServeAsync, api);
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var id = await runtime.PrepareAsync(Task("t1", Front, Back), default);
        await runtime.StartAsync(id, default);
        Assert.That(SentJson.Said(_engine.Network("my_net")), Is.EqualTo("""
            {"Name":"my_net","Driver":"swarmnet","IPAM":{"Driver":"null"},
            "Labels":{"swarmnet.cluster.id":"cluster1","swarmnet.network.id":"net1"},"Id":"n1"}
            """.ReplaceLineEndings("")));
        var created = _engine.Containers.Single();
        Assert.That((string?)created["HostConfig"]!["NetworkMode"], Is.EqualTo("my_net"));
        Assert.That(Options(created, "my_net"), Is.EqualTo(Front.Attachment));
        Assert.That(Options(created, "back"), Is.EqualTo(Back.Attachment));
        Assert.That(_engine.Connects, Is.EqualTo(atOnce ? [] : new[] { $"back {id} {Back.Attachment}" }));
        Assert.That(created["Labels"]![LabelNames.PendingNetworks] is null, Is.EqualTo(atOnce));
    }

    [Test]
    public async Task A_tasks_gateway_is_the_explicit_server_of_the_engines_resolver()
    {
        await using var engine = await FakeEngine.StartAsync(_engine.ServeAsync, "1.48");
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var gate = Front with { Attachment = "gate@1 addr@10.0.1.5 gw@10.0.1.1" };
        await runtime.PrepareAsync(Task("t1", gate, Back) with { ResolverFile = "/r" }, default);
        var host = _engine.Containers.Single()["HostConfig"]!;
        Assert.That(host["Dns"]!.ToJsonString(), Is.EqualTo("""["10.0.1.1"]"""));
        Assert.That((string?)host["Sysctls"]!["net.ipv4.conf.all.rp_filter"], Is.EqualTo("2"));
    }

    [Test]
    public async Task A_network_that_is_removed_and_created_in_one_update_keeps_its_name()
    {
        await using var engine = await FakeEngine.StartAsync(_engine.ServeAsync);
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        await runtime.ReconcileNetworksAsync([Front], default);
        await runtime.ReconcileNetworksAsync([Front with { Id = new NetworkId("net9") }], default);
        Assert.That((string?)_engine.Network("my_net")!["Labels"]![LabelNames.NetworkId], Is.EqualTo("net9"));
    }

    [TestCase("always", "exited", "plugin swarmnet not found", true)]
    [TestCase("unless-stopped", "exited", "swarmnet: no manager has answered", true)]
    [TestCase("always", "exited", "", false)]
    [TestCase("always", "exited", "port is already allocated", false)]
    [TestCase("always", "created", "plugin swarmnet not found", false)]
    [TestCase("no", "exited", "plugin swarmnet not found", false)]
    public async Task Only_a_container_whose_restart_failed_in_the_driver_is_started(
        string policy, string state, string error, bool isStarted)
    {
        await using var engine = await FakeEngine.StartAsync(context => context.Json(
            context.Request.Path.Value!.Split('/') switch
            {
                [.., "networks"] => """[{"Id":"n1","Name":"net"}]""",
                [.., "containers", "json"] => $$"""[{"Id":"c1","State":"{{state}}"}]""",
                _ => $$"""
                    { "Id": "c1", "Name": "/solo", "State": { "Status": "{{state}}", "Error": "{{error}}" },
                      "HostConfig": { "RestartPolicy": { "Name": "{{policy}}" } } }
                    """,
            }));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        await runtime.Attachments.RestartFailedAsync(default);
        Assert.That(engine.Requests, Has.Exactly(isStarted ? 1 : 0).Contains("/containers/c1/start"));
    }

    [Test]
    public async Task A_network_is_created_once_and_then_found_by_its_label()
    {
        await using var engine = await FakeEngine.StartAsync(_engine.ServeAsync);
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        await System.Threading.Tasks.Task.WhenAll(Enumerable.Range(0, 8).Select(i => runtime.PrepareAsync(Task($"t{i}", Front), default)));
        Assert.That(_engine.Networks, Has.Count.EqualTo(1));
        Assert.That(await runtime.FindNetworkAsync((string)_engine.Networks[0]["Id"]!, default), Is.EqualTo(Front.Id));
        Assert.That(await runtime.FindNetworkAsync("other", default), Is.Null);
    }

    [Test]
    public async Task A_network_name_that_is_taken_on_the_engine_gets_an_id_suffix()
    {
        _engine.AddNetwork("""{"Name":"my_net","Driver":"bridge","Labels":{}}""");
        await using var engine = await FakeEngine.StartAsync(_engine.ServeAsync);
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        await runtime.PrepareAsync(Task("t1", Front), default);
        Assert.That((string?)_engine.Containers.Single()["HostConfig"]!["NetworkMode"], Is.EqualTo("my_net-net1"));
        await runtime.ReconcileNetworksAsync([], default);
        Assert.That((string?)_engine.Network("my_net")!["Driver"], Is.EqualTo("bridge"));
    }

    [Test]
    public async Task A_container_whose_creation_was_cut_short_joins_the_rest_before_its_start()
    {
        await using var engine = await FakeEngine.StartAsync(_engine.ServeAsync);
        await using (var killed = RuntimeTasks.Runtime(engine.Client()))
        {
            _engine.Before = context => Refuse(context, "/connect", 500, "the daemon died here");
            await Failing.Of(() => killed.PrepareAsync(Task("t1", Front, Back), default));
            _engine.Before = _ => System.Threading.Tasks.Task.FromResult(false);
        }
        await using var next = RuntimeTasks.Runtime(engine.Client());
        var found = (await next.ListAsync(default)).Single();
        await next.StartAsync(found.ContainerId, default);
        Assert.That(_engine.Connects, Is.EqualTo(new[] { $"back {found.ContainerId} {Back.Attachment}" }));
    }

    [Test]
    public async Task A_network_removed_before_the_start_is_recreated()
    {
        await using var engine = await FakeEngine.StartAsync(_engine.ServeAsync);
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var id = await runtime.PrepareAsync(Task("t1", Front, Back), default);
        _engine.Networks.Remove(_engine.Network("back")!);
        await runtime.StartAsync(id, default);
        Assert.That(_engine.Network("back"), Is.Not.Null);
    }

    [Test]
    public async Task A_start_with_a_missing_network_waits_until_the_node_receives_it()
    {
        await using var engine = await FakeEngine.StartAsync(_engine.ServeAsync);
        await using (var before = RuntimeTasks.Runtime(engine.Client()))
            await before.PrepareAsync(Task("t1", Front), default);
        _engine.Networks.Clear();
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var id = (await runtime.ListAsync(default)).Single().ContainerId;
        Assert.That((await Failing.Of(() => runtime.StartAsync(id, default))).Failure, Is.EqualTo(RuntimeFailure.Pending));
        await runtime.ReconcileNetworksAsync([Front with { Attachment = "" }], default);
        await runtime.StartAsync(id, default);
    }

    [Test]
    public async Task Networks_stay_as_long_as_the_node_or_a_tasks_container_needs_them()
    {
        await using var engine = await FakeEngine.StartAsync(_engine.ServeAsync);
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        await runtime.ReconcileNetworksAsync([Front, Back], default);
        Assert.That(Names(), Is.EqualTo(new[] { "my_net", "back" }));
        var id = await runtime.PrepareAsync(Task("t1", Front), default);
        await runtime.ReconcileNetworksAsync([], default);
        Assert.That(Names(), Is.EqualTo(new[] { "my_net" }));
        await runtime.RemoveAsync(id, default);
        Assert.That(Names(), Is.Empty);
    }

    [Test]
    public async Task A_network_removal_that_gets_no_response_is_retried_after_the_next_container()
    {
        await using var engine = await FakeEngine.StartAsync(_engine.ServeAsync);
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var first = await runtime.PrepareAsync(Task("t1", Front), default);
        var second = await runtime.PrepareAsync(Task("t2"), default);
        await runtime.ReconcileNetworksAsync([], default);
        _engine.Before = context =>
        {
            var isRemoval = context.Request.Path.Value!.EndsWith("/networks/n1", StringComparison.Ordinal);
            if (isRemoval)
                context.Abort();
            return System.Threading.Tasks.Task.FromResult(isRemoval);
        };
        await runtime.RemoveAsync(first, default);
        Assert.That(Names(), Is.EqualTo(new[] { "my_net" }));

        _engine.Before = _ => System.Threading.Tasks.Task.FromResult(false);
        await runtime.RemoveAsync(second, default);
        Assert.That(Names(), Is.Empty);
    }

    [Test]
    public async Task A_network_of_another_driver_uses_the_local_config_only_network()
    {
        _engine.AddNetwork("""
            {"Name":"lan-settings","ConfigOnly":true,"EnableIPv6":false,"Options":{"parent":"eth1"},
             "IPAM":{"Driver":"default","Config":[{"Subnet":"192.168.5.0/24","IPRange":"192.168.5.128/25"}]}}
            """);
        await using var engine = await FakeEngine.StartAsync(_engine.ServeAsync);
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var lan = new RuntimeNetwork(new NetworkId("net3"), "lan", "")
        {
            EngineDriver = "macvlan", ConfigFrom = "lan-settings", Aliases = ["db"], Options = StringMap.Empty.Add("a", "b"),
        };
        await runtime.PrepareAsync(Task("t1", lan), default);
        Assert.That(SentJson.Said(_engine.Network("lan")), Is.EqualTo("""
            {"Name":"lan","Driver":"macvlan","IPAM":{"Driver":"default",
            "Config":[{"Subnet":"192.168.5.0/24","IPRange":"192.168.5.128/25"}]},"Options":{"a":"b","parent":"eth1"},
            "Labels":{"swarmnet.cluster.id":"cluster1","swarmnet.network.id":"net3"},"Id":"n2"}
            """.ReplaceLineEndings("")));
        Assert.That(SentJson.Said(_engine.Containers[0]["NetworkingConfig"]), Is.EqualTo("""{"EndpointsConfig":{"lan":{"Aliases":["db"]}}}"""));

        var e = await Failing.Of(() => runtime.PrepareAsync(
            Task("t2", lan with { Id = new NetworkId("net4"), Name = "other", ConfigFrom = "none" }), default));
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Rejected));
        Assert.That(e.Message, Does.Contain("other").And.Contain("none").And.Contain("--config-only"));
    }

    [TestCase("/networks/create", 404, "plugin \"swarmnet\" not found", RuntimeFailure.Unavailable)]
    [TestCase("/start", 500, "Post \"http://x\": dial unix /run/docker/plugins/swarmnet.sock: connect: connection refused", RuntimeFailure.Unavailable)]
    [TestCase("/start", 500, "failed to create endpoint: remote: swarmnet: try again: the router is not there yet", RuntimeFailure.Unavailable)]
    [TestCase("/start", 500, "failed to create endpoint: remote: 10.0.1.5 is another task's address", RuntimeFailure.Rejected)]
    public async Task Transient_driver_errors_are_retryable(string path, int status, string message, RuntimeFailure failure)
    {
        _engine.Before = context => Refuse(context, path, status, message);
        await using var engine = await FakeEngine.StartAsync(_engine.ServeAsync);
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var e = await Failing.Of(async () => await runtime.StartAsync(await runtime.PrepareAsync(Task("t1", Front), default), default));
        Assert.That(e.Failure, Is.EqualTo(failure));
        Assert.That(e.Message, Does.Contain(message));
    }

    private IEnumerable<string?> Names() => _engine.Networks.Select(network => (string?)network["Name"]);

    private static RuntimeTask Task(string id, params ImmutableArray<RuntimeNetwork> networks) =>
        RuntimeTasks.Task(id) with { Networks = networks };

    private static string? Options(JsonNode container, string network) =>
        (string?)container["NetworkingConfig"]!["EndpointsConfig"]![network]!["DriverOpts"]!["swarmnet.attach"];

    private static async Task<bool> Refuse(HttpContext context, string path, int status, string message)
    {
        if (!context.Request.Path.Value!.EndsWith(path, StringComparison.Ordinal))
            return false;
        await context.Refuse(status, message);
        return true;
    }
}
