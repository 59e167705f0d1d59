using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Containers;
using Orchestrator.Manager.Api.Deployments;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Leader;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Engines;

/// <summary>Docker's routes on manager1 with the worker "far". Both engines require API 1.44.</summary>
public sealed class ClusterEngineTests
{
    private static readonly NodeId Far = new("farid");

    private ApiHost _host = null!;
    private FakeEngine _near = null!;
    private FakeEngine _far = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _near = await FakeEngine.StartAsync(http => RespondAsync(http, "a"));
        _far = await FakeEngine.StartAsync(http => RespondAsync(http, "b"));
        _host = await ApiHost.StartManagerAsync();
        _host.Node.EngineSocket = _near.Socket;
        _host.Context.Manager = _host.Context.Manager! with { Streams = new EngineStreams(_far.Socket) };
        _host.Client.DefaultRequestHeaders.UserAgent.ParseAdd("sdk");
        await _host.ApplyAsync(Change.Create(ApiHost.SampleNode(Far.Value, "far")));
        // A cold engine could miss the deadline of a list.
        foreach (var engine in _host.Context.Engines.OfCluster(_host.Context.Manager).Engines)
            await engine.PingAsync(ApiHost.Patience, CancellationToken.None);
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        await _near.DisposeAsync();
        await _far.DisposeAsync();
    }

    [Test]
    public async Task A_container_is_listed_under_its_plain_name_first() => Assert.That(
        (await _host.GetAsync("/containers/json")).Body, Does.Contain("""["/b","/far/b"]"""));

    [TestCase("viewer:*", "PASSWORD=<hidden>")]
    [TestCase("deployer:*", "PASSWORD=x")]
    public async Task A_container_has_values_only_for_a_user_who_may_update(string role, string expected)
    {
        await _host.CreateRoleAsync("monitor", "read:engine");
        var user = await _host.CreateUserAsync("ann", "monitor:*", role);
        var body = (await user.GetAsync("/containers/app/json")).Body;
        Assert.That(body, Does.Contain(expected));
        foreach (var text in (string[])[body, (await user.GetAsync("/volumes")).Body])
            Assert.That(text.Contains("hunter2", StringComparison.Ordinal), Is.EqualTo(role == "deployer:*"), text);
    }

    [Test]
    public async Task A_container_is_not_created_with_a_hidden_value() => Assert.That(
        TestUsers.Expect(400, await _host.PostAsync("/containers/create", """{"Image":"app:1","Env":["A=<hidden>"]}""")).Message,
        Does.Contain("variable A has the placeholder"));

    [TestCase("true", "swarm")]
    [TestCase("false", "b")]
    public async Task Tasks_are_selected_by_their_filter(string isTask, string ids)
    {
        var listed = (await _host.GetAsync($$"""/containers/json?filters={"node":["far"],"is-task":["{{isTask}}"]}""")).Json;
        Assert.That(listed.AsArray().Select(container => (string?)container!["Id"]), Is.EquivalentTo(ids.Split(' ')));
        Assert.That(_far.Requests, Has.None.Contains("is-task"));
    }

    [Test]
    public async Task A_limit_applies_after_the_filters_that_engines_lack()
    {
        var listed = (await _host.GetAsync("""/containers/json?limit=1&filters={"node":["far"],"is-task":["true"]}""")).Json;
        Assert.That(listed.AsArray().Select(container => (string?)container!["Id"]), Is.EqualTo(["swarm"]));
        Assert.That(_far.Requests, Has.None.Contains("limit").And.Some.Contains("all=1"));
    }

    [TestCase("""  "publish":["9010"]  """, "b")]
    [TestCase("""  "publish":["9000-9100/tcp"]  """, "b")]
    [TestCase("""  "publish":["9010/udp","80"]  """, "")]
    [TestCase("""  "expose":["80"]  """, "b")]
    [TestCase("""  "publish":["1"],"expose":["80"]  """, "b")]
    public async Task Ports_are_filtered_as_they_are_listed(string filter, string ids)
    {
        var listed = (await _host.GetAsync($$"""/containers/json?filters={"node":["far"],{{filter.Trim()}}}""")).Json;
        Assert.That(string.Join(' ', listed.AsArray().Select(container => container!["Id"])), Is.EqualTo(ids));
        Assert.That(_far.Requests, Has.None.Contains("publish").And.None.Contains("expose"));
    }

    [Test]
    public async Task An_invalid_port_filter_is_refused([Values("80:80", "9-1", "70000", "80/ip", "")] string value) =>
        TestUsers.Expect(400, await _host.GetAsync($$"""/containers/json?filters={"publish":["{{value}}"]}"""));

    [TestCase("""{"event":["die"]}""", true)]
    [TestCase("""{"event":["health_status: unhealthy"]}""", true)]
    [TestCase("""{"event":["die"]}&tasks=1""", false)]
    [TestCase("""{"event":["create","start"]}""", false)]
    public async Task An_action_that_only_containers_have_selects_their_events(string query, bool followsEngines)
    {
        TestUsers.Expect(200, await _host.GetAsync($"/events?until=2&filters={query}"));
        Assert.That(_far.Requests.Any(request => request.Contains("/events", StringComparison.Ordinal)), Is.EqualTo(followsEngines));
    }

    [Test]
    public void A_task_shows_the_host_ports_that_its_node_forwards()
    {
        PortConfig[] ports = [new() { Target = 80, Published = 9010, Mode = PublishMode.Host }];
        var listed = JsonNode.Parse("""{"Ports":[{"PrivatePort":80,"Type":"tcp"},{"PrivatePort":80,"Type":"udp"}]}""")!;
        var inspected = JsonNode.Parse("""{"NetworkSettings":{"Ports":{"80/tcp":null}}}""")!;
        for (var run = 0; run < 2; run++) // a port that is shown already stays as it is
        {
            TaskFields.AddPortsToListed(listed, ports);
            TaskFields.AddPortsToInspected(inspected, ports);
        }
        Assert.That(listed.ToJsonString(), Is.EqualTo(
            """{"Ports":[{"PrivatePort":80,"Type":"udp"},{"IP":"0.0.0.0","PrivatePort":80,"PublicPort":9010,"Type":"tcp"}]}"""));
        Assert.That(inspected.ToJsonString(), Is.EqualTo(
            """{"NetworkSettings":{"Ports":{"80/tcp":[{"HostIp":"0.0.0.0","HostPort":"9010"}]}}}"""));
    }

    [TestCase("", "b far/both a manager1/both")]
    [TestCase("""?filters={"node":["manager1"]}""", "a manager1/both")]
    public async Task Only_an_ambiguous_volume_is_listed_with_its_node(string query, string names)
    {
        var far = _host.State.Node(Far)!;
        var inventory = new VolumeInventory { Volumes = [new() { Name = "both" }] };
        await _host.ApplyAsync(Change.Update(far with { Description = far.Description with { Volumes = inventory } }));
        var volumes = (await _host.GetAsync($"/volumes{query}")).Json["Volumes"]!.AsArray();
        Assert.That(string.Join(' ', volumes.Select(volume => volume!["Name"])), Is.EqualTo(names));
    }

    [Test]
    public async Task A_link_is_removed_on_the_node_of_its_container()
    {
        await _host.SendAsync("DELETE", "/containers/b/alias?link=1");
        Assert.That(Changes(_far), Is.EqualTo("containers/b%2Falias?link=1"));
    }

    [Test]
    public async Task A_recorded_name_that_another_engine_has_too_is_ambiguous()
    {
        await _host.ApplyAsync(
            Change.Create(new StandaloneContainer { Id = "s1", NodeId = Far, Name = "both", ContainerId = "b1" }));
        Assert.That((await _host.SendAsync("DELETE", "/containers/both")).Status, Is.EqualTo(409));
    }

    [Test]
    public async Task A_short_name_is_no_id_prefix_while_a_node_is_unreachable()
    {
        var far = _host.State.Node(Far)!;
        await _host.ApplyAsync(Change.Update(far with { Status = far.Status with { State = NodeState.Down } }));
        await _host.SendAsync("DELETE", "/containers/db");
        Assert.That(Changes(_near), Is.Empty);
    }

    [TestCase("/_ping", "DELETE", "both", true)]
    [TestCase("/_ping", "GET", "a/json", false)]
    [TestCase("/containers/both/json", "GET", "both/json", true)]
    [TestCase("/containers/a/json", "DELETE", "a", false)]
    [TestCase("/containers/both/json", "DELETE", "manager1/both", false)]
    public async Task A_name_that_a_down_node_may_have_is_ambiguous(string earlier, string method, string path, bool isRefused)
    {
        await _host.GetAsync(earlier);
        var far = _host.State.Node(Far)!;
        await _host.ApplyAsync(Change.Update(far with { Status = far.Status with { State = NodeState.Down } }));
        var response = await _host.SendAsync(method, $"/containers/{path}");
        Assert.That(response.Status == 409, Is.EqualTo(isRefused), response.Body);
        Assert.That(Changes(_near).Length > 0, Is.EqualTo(method == "DELETE" && !isRefused));
    }

    [TestCase("containers", "ContainersDeleted")]
    [TestCase("images", "ImagesDeleted")]
    [TestCase("volumes", "VolumesDeleted")]
    [TestCase("build", "CachesDeleted")]
    public async Task A_prune_shows_the_Docker_CLI_which_nodes_it_skipped(string kind, string list)
    {
        var far = _host.State.Node(Far)!;
        await _host.ApplyAsync(Change.Update(far with { Status = far.Status with { State = NodeState.Down } }));
        _host.Client.DefaultRequestHeaders.Clear();
        _host.Client.DefaultRequestHeaders.UserAgent.ParseAdd("Docker-Client/28.0.0");
        Assert.That($"{(await _host.SendAsync("POST", $"/{kind}/prune")).Json[list]}", Does.Contain("nothing on far"));
    }

    [TestCase("nfs", 201)]
    [TestCase("typo", 404)]
    public async Task A_volume_needs_a_driver_that_some_node_has(string driver, int status) => Assert.That(
        (await _host.PostAsync("/volumes/create", $$"""{"Name":"new","Driver":"{{driver}}"}""")).Status,
        Is.EqualTo(status));

    [TestCase("/volumes/create")]
    [TestCase("/images/create?fromImage=app")]
    public async Task The_only_engine_responds_itself(string path)
    {
        await _host.ApplyAsync(Change.Delete(_host.State.Node(Far)!));
        var response = await _host.PostAsync(path, """{"Name":"new"}""");
        Assert.That((response.Status, response.Message), Is.EqualTo((404, "not on a")));
    }

    [Test]
    public async Task A_client_that_is_too_old_for_the_engine_gets_its_oldest_version()
    {
        await _host.GetAsync("/v1.24/volumes");
        Assert.That(_far.Requests, Does.Contain("GET /v1.44/volumes"));
    }

    [TestCase("/containers/prune", "containers/a", "containers/b")]
    [TestCase("""/containers/prune?filters={"node":["far"]}""", "", "containers/b")]
    [TestCase("""/images/prune?filters={"dangling":["false"]}""", "images/junk:1", "images/junk:1")]
    [TestCase("/volumes/prune", "volumes/prune", "volumes/prune")]
    [TestCase("""/volumes/prune?filters={"all":["true"]}""", "", "")]
    [TestCase("/v1.41/volumes/prune", "", "")]
    [TestCase("/networks/prune", "networks/own", "")]
    [TestCase("""/networks/prune?filters={"node":["far"]}""", "", "networks/own")]
    public async Task A_prune_deletes_unused_objects_on_the_selected_nodes(string path, string near, string far)
    {
        await _host.CreateServiceAsync("idle", replicas: 0);
        var response = await _host.SendAsync("POST", path);
        Assert.That((Changes(_near), Changes(_far)), Is.EqualTo((near, far)), response.Body);
    }

    [Test]
    public async Task The_reports_of_a_prune_are_added_up() => Assert.That(
        (await _host.SendAsync("POST", "/build/prune")).Body.Trim(),
        Is.EqualTo("""{"CachesDeleted":["b","a"],"SpaceReclaimed":6}"""));

    [Test]
    public async Task A_prune_skips_a_down_node_unless_it_was_selected()
    {
        var far = _host.State.Node(Far)!;
        await _host.ApplyAsync(Change.Update(far with { Status = far.Status with { State = NodeState.Down } }));
        var selected = await _host.SendAsync("POST", """/build/prune?filters={"node":["far","manager1"]}""");
        Assert.That(selected.Message, Does.Contain("its node is down"));
        Assert.That((await _host.SendAsync("POST", "/build/prune")).Body, Does.Contain("""["a"]"""));
    }

    [Test]
    public async Task Pruning_one_node_keeps_the_clusters_networks()
    {
        await _host.PostAsync("/networks/create", """{"Name":"unused"}""");
        var response = await _host.SendAsync("POST", """/networks/prune?filters={"node":["far"]}""");
        Assert.That(response.Status, Is.EqualTo(200));
        Assert.That(_host.State.NetworkNamed("unused"), Is.Not.Null);
    }

    [Test]
    public async Task A_worker_prunes_its_own_networks()
    {
        _host.Context.Manager = null;
        _host.Node.Status = _host.Node.Status with { Role = LocalNodeRole.Worker };
        Assert.That((await _host.SendAsync("POST", "/networks/prune")).Body, Does.Contain("""["mine"]"""));
    }

    [Test]
    public async Task A_local_network_shows_its_containers() =>
        Assert.That((await _host.GetAsync("/networks/bridge")).Body, Does.Contain("attached"));

    [TestCase("db", "sha256:12db", "db:latest")]
    [TestCase("db", "sha256:db12", "db:latest")]
    [TestCase("db1", "sha256:db12", "db1")]
    [TestCase("sha256:db12", "sha256:db12", "sha256:db12")]
    public async Task A_copy_of_an_image_has_only_the_requested_tag(string name, string id, string exported)
    {
        var view = _host.Context.Engines.OfCluster(_host.Context.Manager!);
        var image = JsonNode.Parse($$"""{"Id":"{{id}}","RepoTags":["db:latest","db:2"]}""")!;
        await ImageCopies.EnsureImageAsync(name, new(view.Of(FakeNode.Id)!, image), view.Of(Far)!, null, default);
        Assert.That(_near.Requests.Select(Uri.UnescapeDataString), Has.Some.EndsWith($"/images/{exported}/get"));
    }

    [Test]
    public async Task A_dry_run_does_not_close_the_engine_of_a_node_that_joined_after_it_began()
    {
        var (engines, manager) = (_host.Context.Engines, _host.Context.Manager!);
        var dryRun = new DryRunCluster(manager);
        await _host.ApplyAsync(Change.Create(ApiHost.SampleNode("lateid", "late")));
        var late = engines.OfCluster(manager).Of(new NodeId("lateid"))!;
        engines.OfCluster(dryRun.Manager);
        Assert.That(engines.OfCluster(manager).Of(new NodeId("lateid")), Is.SameAs(late));
    }

    [Test]
    public async Task Info_counts_the_engines_images() =>
        Assert.That((int)(await _host.GetAsync("/info")).Json["Images"]!, Is.EqualTo(2));

    [Test]
    public async Task The_ping_names_the_engines_builder()
    {
        using var response = await _host.Client.GetAsync("/_ping");
        Assert.That(response.Headers.GetValues("Builder-Version").Single(), Is.EqualTo("2"));
    }

    private static string Changes(FakeEngine engine) => string.Join(' ', engine.Requests
        .Where(request => !request.StartsWith("GET", StringComparison.Ordinal))
        .Select(request => request.Split('/', 3)[2]));

    /// <param name="own">the name of a container and a volume that only this engine has</param>
    private static Task RespondAsync(HttpContext http, string own)
    {
        http.Response.Headers["Api-Version"] = "1.52";
        http.Response.Headers["Builder-Version"] = "2";
        var json = http.Request.Path.Value!.Split('/')[2..] switch
        {
            [] => "{}",
            _ when HttpMethods.IsDelete(http.Request.Method) => "[]",
            ["version"] => """{"MinAPIVersion":"1.44"}""",
            ["info"] => """{"Images":2,"Plugins":{"Volume":["local","nfs:latest"]}}""",
            ["volumes"] => $$"""{"Volumes":[{"Name":"{{own}}"},{"Name":"both","Options":{"o":"password=hunter2"},"Mountpoint":""}]}""",
            ["containers", "json"] => $$"""
                [{"Id":"{{own}}","Names":["/{{own}}"],"State":"exited","NetworkSettings":{"Networks":{"needed":{} } },
                  "Ports":[{"PrivatePort":80,"PublicPort":9010,"Type":"tcp"}]},
                 {"Id":"swarm","Labels":{"com.docker.swarm.task.id":"t"},"Names":["/old"],"State":"exited"}]
                """,
            ["containers", var name, "json"] when name == own => $$"""{"Id":"1234","Name":"/{{own}}"}""",
            ["containers", "both", "json"] => $$"""{"Id":"{{own}}1","Name":"/both"}""",
            ["containers", "app", "json"] when own == "b" =>
                """{"Id":"app","Name":"/app","Config":{"Env":["PASSWORD=x"]},"HostConfig":{"LogConfig":{"Config":{"token":"hunter2"}}}}""",
            ["containers", "db", "json"] => """{"Id":"db12","Name":"/other"}""",
            ["images", "json"] => """[{"Id":"1","RepoTags":["app:1"]},{"Id":"2","RepoTags":["junk:1"]}]""",
            ["images", _, "get"] or ["images", "load"] => "{}",
            ["networks"] => """
                [{"Id":"own","Name":"mine","Scope":"local"},{"Id":"1","Name":"bridge","Scope":"local"},
                 {"Id":"5","Name":"needed","Scope":"local"},
                 {"Id":"2","Name":"copy","Scope":"local","Labels":{"swarmnet.cluster.id":"cluster1"}},
                 {"Id":"3","Name":"config","Scope":"local","ConfigOnly":true},{"Id":"4","Name":"old","Scope":"swarm"}]
                """,
            ["networks", "bridge"] => """{"Containers":{"attached":{}}}""",
            [_, "prune"] => $$"""{"CachesDeleted":["{{own}}"],"SpaceReclaimed":3}""",
            _ => null,
        };
        return json is null ? http.Refuse(404, $"not on {own}") : http.Json(json);
    }

    /// <summary>Relays streams to an engine, as an agent does.</summary>
    private sealed class EngineStreams(string path) : INodeStreams
    {
        public async Task<NodeStream> OpenAsync(NodeId node, StreamRequest request, CancellationToken ct)
        {
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            var manager = await ConnectAsync(listener.LocalEndpoint);
            var agent = new NetworkStream(await listener.AcceptSocketAsync(ct), ownsSocket: true);
            var stream = new NodeStream(manager);
            _ = RelayAsync(manager, agent, stream.Disposed);
            return stream;
        }

        private static async Task<Stream> ConnectAsync(EndPoint address)
        {
            var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
            await socket.ConnectAsync(address);
            return new NetworkStream(socket, ownsSocket: true);
        }

        private async Task RelayAsync(Stream manager, Stream agent, Task disposed)
        {
            await using (manager)
            await using (agent)
            {
                await using var engine = await ConnectAsync(new UnixDomainSocketEndPoint(path));
                await using var stream = new NodeStream(agent);
                await Task.WhenAny(stream.CopyToAsync(engine), engine.CopyToAsync(stream), disposed);
            }
        }
    }
}
