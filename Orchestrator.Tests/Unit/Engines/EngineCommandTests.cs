using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Tests.Support.Runtime.Docker;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Engines;

/// <summary>The engine has the container "app", with a password in each of its commands.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class EngineCommandTests
{
    private const string Labels = """{"swarmnet.ready.cmd":"check hunter2","team":"shoes"}""";
    private const string Listed = $$"""{"Id":"app","Names":["/app"],"Command":"serve hunter2","Labels":{{Labels}} }""";
    private const string Events = "/events?filters={\"type\":[\"container\"]}&since=1&until=2";

    private ApiHost _host = null!;
    private FakeEngine _engine = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _engine = await FakeEngine.StartAsync(RespondAsync);
        _host = await ApiHost.StartManagerAsync();
        _host.Node.EngineSocket = _engine.Socket;
        // A cold engine could miss the deadline of a list.
        foreach (var engine in _host.Context.Engines.OfCluster(_host.Context.Manager!).Engines)
            await engine.PingAsync(ApiHost.Patience, CancellationToken.None);
        await _host.CreateRoleAsync("monitor", "read:engine", "read:engine-host", "read:container-process", "read:container-usage");
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        await _engine.DisposeAsync();
    }

    [TestCase("/containers/app/json")]
    [TestCase("/containers/json")]
    [TestCase("/containers/app/top")]
    [TestCase("/exec/run/json")]
    [TestCase("/system/df")]
    [TestCase(Events)]
    public async Task Only_a_user_who_may_update_services_gets_commands(string path)
    {
        var viewer = await _host.CreateUserAsync("guest", "monitor:*", "viewer:*");
        var deployer = await _host.CreateUserAsync("dev", "monitor:*", "deployer:*");
        Assert.That(Expect(200, await viewer.GetAsync(path)).Body, Does.Contain("<hidden>").And.Not.Contain("hunter2"));
        Assert.That(Expect(200, await deployer.GetAsync(path)).Body, Does.Contain("hunter2").And.Not.Contain("<hidden>"));
    }

    [TestCase("viewer:*", "<hidden>"), TestCase("deployer:*", "exec: hunter2")]
    public async Task A_wait_quotes_a_failed_start_only_to_a_user_who_gets_commands(string grant, string message)
    {
        var user = await _host.CreateUserAsync("guest", "monitor:*", grant);
        var result = System.Text.Json.Nodes.JsonNode.Parse(Expect(200, await user.PostAsync("/containers/app/wait", "")).Body)!;
        Assert.That(((int)result["StatusCode"]!, (string?)result["Error"]!["Message"]), Is.EqualTo((127, message)));
    }

    [Test]
    public async Task Options_of_ps_are_refused_to_a_user_who_gets_no_commands()
    {
        var viewer = await _host.CreateUserAsync("guest", "monitor:*", "viewer:*");
        Assert.That(Expect(403, await viewer.GetAsync("/containers/app/top?ps_args=e")).Message, Does.Contain("update service"));
    }

    [TestCase(""" "Cmd":["<hidden>"] """)]
    [TestCase(""" "Entrypoint":"<hidden>" """)]
    [TestCase(""" "Healthcheck":{"Test":["CMD","<hidden>"]} """)]
    public async Task A_container_is_not_created_with_a_hidden_command(string field) => Assert.That(
        Expect(400, await _host.PostAsync("/containers/create", $$"""{"Image":"app:1",{{field}} }""")).Message,
        Does.Contain("placeholder"));

    [TestCase(false)]
    [TestCase(true)]
    public async Task The_socket_of_a_task_has_commands_only_where_it_has_variables(bool mayInspect)
    {
        Expect(201, await _host.PostAsync("/services/create", $$"""
            {"Name":"db","Labels":{{Labels}},"TaskTemplate":{"ContainerSpec":{"Image":"db","Args":["hunter2"]} } }
            """));
        var kind = mayInspect ? ApiSocketKind.InspectTask : ApiSocketKind.ReadOnlyTask;
        var socket = $"{_engine.Socket}.task";
        await using var server = WebServer.Create(
            NullLoggerFactory.Instance, new ApiAuthenticator(_host.Context),
            kestrel => kestrel.ListenUnixSocket(socket, options => options.Use(RawConnection.Middleware(kind, TimeProvider.System))));
        ApiApplication.Map(server, _host.Context, TimeProvider.System);
        await server.StartAsync();
        using var client = Access.InspectSocketTests.ClientOf(socket);

        Assert.That(await GetAsync("/services"), Does.Contain("shoes").And.Not.Contain("hunter2"));
        foreach (var path in (string[])["/containers/app/json", "/containers/json", Events])
        {
            var body = await GetAsync(path);
            Assert.That((body.Contains("shoes"), body.Contains("hunter2")), Is.EqualTo((true, mayInspect)), body);
        }
        await server.StopAsync();

        Task<string> GetAsync(string path) => client.GetStringAsync(new Uri(path, UriKind.Relative));
    }

    private static Task RespondAsync(HttpContext http)
    {
        http.Response.Headers["Api-Version"] = "1.52";
        var json = http.Request.Path.Value!.Split('/')[2..] switch
        {
            [] => "{}",
            ["version"] => """{"MinAPIVersion":"1.44"}""",
            ["containers", "json"] => $"[{Listed}]",
            ["system", "df"] => $$"""{"Containers":[{{Listed}}],"ContainerUsage":{"Items":[{{Listed}}]} }""",
            ["containers", "app", "json"] => $$"""
                {"Id":"app","Name":"/app","Path":"hunter2","Args":["hunter2"],
                 "State":{"Error":"hunter2","Health":{"Log":[{"Output":"hunter2"}]} },"Config":{"Entrypoint":["hunter2"],
                 "Cmd":["hunter2"],"Healthcheck":{"Test":["CMD-SHELL","ping hunter2"]},"Labels":{{Labels}} } }
                """,
            ["containers", "app", "top"] => """{"Titles":["PID","CMD"],"Processes":[["1","serve -a hunter2"]]}""",
            ["containers", "app", "wait"] => """{"StatusCode":127,"Error":{"Message":"exec: hunter2"}}""",
            ["exec", "run", "json"] =>
                """{"ID":"run","ContainerID":"app","ProcessConfig":{"entrypoint":"hunter2","arguments":["hunter2"]}}""",
            ["events"] => $$"""
                {"Type":"container","Action":"exec_start: ping hunter2","status":"exec_start: ping hunter2","Actor":{"ID":"app","Attributes":{{Labels}} } }

                """,
            _ => null,
        };
        return json is null ? http.Refuse(404, "not found") : http.Json(json);
    }
}
