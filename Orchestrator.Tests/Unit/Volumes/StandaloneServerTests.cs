using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary><c>docker start</c> beside a database service, whose volume was restored into data-12345678.</summary>
internal sealed class StandaloneServerTests
{
    private const string Copy = "data-12345678";
    private const string Config = """
        {"Image": "postgres:18", "Entrypoint": ["/start"], "Cmd": ["postgres"], "Env": ["PGDATA=/var/lib/postgresql/18/docker"]}
        """;

    private ApiHost _host = null!;
    private FakeEngine _engine = null!;
    private JsonNode _container = null!;
    private ServiceTask _task = null!;
    private int _removalStatus = StatusCodes.Status200OK;

    [SetUp]
    public async Task StartAsync()
    {
        _container = JsonNode.Parse($$"""
            {"Id": "two", "Name": "/two", "Image": "sha256:aaaa", "Config": {{Config}},
             "Mounts": [{"Type": "volume", "Name": "{{Copy}}", "Destination": "/var/lib/postgresql", "RW": true}]}
            """)!;
        _engine = await FakeEngine.StartAsync(RespondAsync);
        _host = await ApiHost.StartManagerAsync();
        _host.Node.EngineSocket = _engine.Socket;
        await _host.PostAsync("/services/create", """
            {"Name": "db", "TaskTemplate": {"ContainerSpec": {"Image": "postgres:18",
             "Mounts": [{"Type": "volume", "Source": "data", "Target": "/var/lib/postgresql"}]}}}
            """);
        _task = await _host.AddTaskAsync(_host.State.ServiceNamed("db")!, 1, TaskState.Running, FakeNode.Id.Value);
        await _host.ApplyAsync(
            Change.Create(new Volume { Id = "1234567890abcdef", Name = "data", EngineName = Copy, NodeId = FakeNode.Id, Hostname = "manager1" }));
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        await _engine.DisposeAsync();
    }

    [TestCase("start", "exited"), TestCase("restart", "running")]
    public async Task A_second_server_starts_only_after_the_task_has_ended(string action, string status)
    {
        _container["State"] = new JsonObject { ["Status"] = status, ["Running"] = status == "running" };
        var response = await _host.SendAsync("POST", $"/containers/two/{action}");
        Assert.That(response.Body, Does.Contain("two database servers on volume data,"));
        Assert.That(_engine.Requests, Has.None.Match($"^DELETE|/{action}$"));

        await _host.ApplyAsync(Change.Delete(_task));
        await _host.SendAsync("POST", $"/containers/two/{action}");

        Assert.That(_engine.Requests, Has.One.EndsWith($"/{action}"));
    }

    [Test]
    public async Task Starting_a_running_container_is_left_to_the_engine()
    {
        _container["State"] = JsonNode.Parse("""{"Status": "running", "Running": true}""");

        await _host.SendAsync("POST", "/containers/two/start");

        Assert.That(_engine.Requests, Has.One.EndsWith("/start"));
    }

    [Test]
    public async Task The_anonymous_volume_of_the_image_does_not_hide_a_server_at_another_path()
    {
        _container["Config"]!["Cmd"] = JsonNode.Parse("""["postgres", "-D", "/x/18/docker"]""");
        _container["Mounts"] = JsonNode.Parse($$"""
            [{"Type": "volume", "Name": "{{new string('a', 64)}}", "Destination": "/var/lib/postgresql", "RW": true},
             {"Type": "volume", "Name": "{{Copy}}", "Destination": "/x", "RW": true}]
            """);

        Assert.That((await _host.SendAsync("POST", "/containers/two/start")).Body, Does.Contain("two database servers"));
    }

    [Test]
    public async Task A_server_whose_image_is_given_by_ID_is_refused()
    {
        _container["Config"]!["Image"] = "aaaa";

        Assert.That((await _host.SendAsync("POST", "/containers/two/start")).Body, Does.Contain("two database servers"));
    }

    [TestCase(StatusCodes.Status200OK), TestCase(StatusCodes.Status500InternalServerError)]
    public async Task A_refused_container_with_rm_is_removed(int removalStatus)
    {
        _removalStatus = removalStatus;
        _container["HostConfig"] = JsonNode.Parse("""{"AutoRemove": true}""");
        _container["State"] = JsonNode.Parse("""{"Status": "created"}""");

        var response = await _host.SendAsync("POST", "/containers/two/start");

        Assert.That(response.Body, Does.Contain("two database servers"));
        Assert.That(_engine.Requests, Has.One.Match("^DELETE .*/containers/two"));
    }

    [TestCase("Config", "Cmd", """["tar", "c", "/var/lib/postgresql"]"""), TestCase("Config", "Entrypoint", """["sh"]""")]
    [TestCase("Config", "Cmd", """["postgres", "--version"]"""), TestCase("Config", "Cmd", """["postgres", "-V"]""")]
    [TestCase("Config", "Cmd", """["postgres", "-C", "max_connections"]""")]
    [TestCase("Config", "Env", """["PGDATA=/var/lib/postgresql/17/docker"]""")]
    [TestCase("Config", "Labels", """{"swarmnet.task.id": "own"}""")]
    [TestCase("Mounts", "RW", "false"), TestCase("Mounts", "Name", "\"other\"")]
    public async Task Other_containers_start(string part, string field, string value)
    {
        (part == "Mounts" ? _container[part]![0] : _container[part])![field] = JsonNode.Parse(value);

        await _host.SendAsync("POST", "/containers/two/start");

        Assert.That(_engine.Requests, Has.One.EndsWith("/start"));
    }

    private Task RespondAsync(HttpContext http)
    {
        http.Response.Headers["Api-Version"] = "1.50";
        if (HttpMethods.IsDelete(http.Request.Method))
        {
            http.Response.StatusCode = _removalStatus;
            return Task.CompletedTask;
        }
        return http.Json(http.Request.Path.Value!.Split('/')[2..] switch
        {
            ["containers", "two", "json"] => _container.ToJsonString(),
            ["images", _, "json"] => $$"""{"Id": "sha256:aaaa", "RepoTags": ["spare:1", "postgres:18"], "Config": {{Config}} }""",
            _ => "[]",
        });
    }
}
