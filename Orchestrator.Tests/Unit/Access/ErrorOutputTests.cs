using System.Text;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Leader.Webhooks;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Access;

/// <summary>The tasks of the service "web" fail with errors that repeat the password "hunter2".</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ErrorOutputTests
{
    private const string Own = "/swarmnet/v1";
    private const string Unhealthy = "unhealthy container: AUTH \"hunter2\" failed \\ é";
    private const string UnhealthyCause = "unhealthy container: <hidden>";

    private ApiHost _host = null!;

    private Service Web => _host.State.ServiceNamed("web")!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        await _host.CreateServiceAsync("web");
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase(Unhealthy, UnhealthyCause)]
    [TestCase("restarting: unhealthy container: hunter2: permission denied", $"restarting: {UnhealthyCause}")]
    [TestCase("not ready: the probe command exited with code 2: bad\nhunter2", "not ready: the probe command exited with code 2: <hidden>")]
    [TestCase("liveness probe failed: the probe command timed out after 1m30s: hunter2", "liveness probe failed: the probe command timed out after 1m30s: <hidden>")]
    [TestCase("not ready: the startup probe could not be run: hunter2", "not ready: the startup probe could not be run: <hidden>")]
    [TestCase("not ready: GET http://localhost:80/ping/hunter2: 503 Busy", "not ready: GET http://localhost:80/<hidden>: 503 Busy")]
    [TestCase("init container seed failed: exit code 1: hunter2", "init container seed failed: exit code 1: <hidden>")]
    [TestCase("init container seed failed: exit code 137: out of memory: hunter2", "init container seed failed: exit code 137: out of memory: <hidden>")]
    [TestCase(
        "failed to create task for container: failed to create shim task: OCI runtime create failed: runc create failed: exec: \"redis -a hunter2\": executable file not found in $PATH: unknown",
        "failed to create task for container: <hidden>: executable file not found in $PATH")]
    [TestCase(
        "container side: OCI runtime create failed: exec: \"/a hunter2\": stat /a hunter2: no such file or directory",
        "container side: OCI runtime create failed: <hidden>: no such file or directory")]
    [TestCase("the runtime did not start the container: `hunter2` is odd", "the runtime did not start the container: <hidden>")]
    [TestCase("no such program: a hunter2 (start Docker)", "no such program: <hidden>")]
    [TestCase("task: non-zero exit (126): cannot start /a hunter2: Permission denied", "task: non-zero exit (126): cannot start <hidden>: Permission denied")]
    [TestCase("init container seed failed: exit code 137: out of memory", null)]
    [TestCase("task: non-zero exit (137): out of memory", null)]
    [TestCase("not ready: GET http://localhost:80: 503 Busy", null)]
    [TestCase("the node's runtime cannot start tasks: no engine", null)]
    public async Task A_viewer_gets_the_cause_and_a_deployer_the_whole_error(string error, string? cause)
    {
        var task = await FailAsync(error);
        Assert.That(await ErrorAsync("viewer"), Is.EqualTo(cause ?? error));
        Assert.That(await ErrorAsync("deployer"), Is.EqualTo(error));

        async Task<string?> ErrorAsync(string role) =>
            (string?)(await (await _host.CreateUserAsync($"a-{role}", role)).GetAsync($"/tasks/{task.Id}")).Json["Status"]!["Err"];
    }

    [Test]
    public async Task Every_route_hides_the_output_from_a_viewer_only()
    {
        var task = await FailAsync(Unhealthy);
        var paused = new UpdateStatus { State = UpdateState.Paused, Message = $"update paused: {Unhealthy}" };
        await _host.ApplyAsync(Change.Update(Web with { UpdateStatus = paused }));
        var (viewer, deployer) = (await _host.CreateUserAsync("guest", "viewer"), await _host.CreateUserAsync("dev", "deployer"));
        string[] paths =
        [
            "/tasks", "/services", "/services/web", $"{Own}/explain/tasks/{task.Id}", $"{Own}/failures?services=web",
            $"{Own}/problems", $"{Own}/manifest-state?namespace=default", EventsPath,
        ];
        using (Assert.EnterMultipleScope())
        {
            foreach (var path in paths)
            {
                Assert.That(Expect(200, await viewer.GetAsync(path)).Body, Does.Contain(UnhealthyCause).And.Not.Contain("hunter2"), path);
                Assert.That(Expect(200, await deployer.GetAsync(path)).Body, Does.Contain("hunter2"), path);
            }
            Assert.That(await WatchAsync(viewer), Does.Contain(UnhealthyCause).And.Not.Contain("hunter2"));
            Assert.That(await WatchAsync(deployer), Does.Contain("hunter2"));
        }

        static async Task<string?> WatchAsync(TestUser user)
        {
            using var watch = await user.OpenAsync("GET", $"{Own}/watch");
            using var messages = new StreamReader(await watch.Content.ReadAsStreamAsync());
            return await messages.ReadLineAsync();
        }
    }

    [Test]
    public async Task A_response_about_several_namespaces_needs_the_permission_in_all_of_them()
    {
        await FailAsync(Unhealthy);
        _host.Node.Facts = new() { Disk = new() { Directory = "/data", Flush = TimeSpan.Zero }, Engine = new() };
        await _host.CreateNamespaceAsync("blue");
        await _host.CreateRoleAsync("monitor", "read:diagnosis");
        var blue = await _host.CreateUserAsync("blue", "deployer:blue", "viewer:*", "monitor:*");
        var local = await _host.CreateUserAsync("local", "deployer:default", "viewer:*");
        var everywhere = await _host.CreateUserAsync("all", "deployer:*", "monitor:*");
        (TestUser User, string Path)[] requests =
        [
            (blue, $"/ns/blue{Own}/doctor"), (blue, $"/ns/blue{Own}/manifest-state?namespace=default"),
            (local, $$"""/tasks?filters={"node":["{{FakeNode.Id}}"]}"""),
        ];
        await _host.ApplyAsync(Change.Update(Web with { UpdateStatus = new() { State = UpdateState.Paused, Message = Unhealthy } }));
        foreach (var (user, path) in requests)
        {
            Assert.That(Expect(200, await user.GetAsync(path)).Body, Does.Contain(UnhealthyCause).And.Not.Contain("hunter2"), path);
            Assert.That(Expect(200, await everywhere.GetAsync(path)).Body, Does.Contain("hunter2"), path);
        }
    }

    [Test]
    public async Task An_event_filter_confirms_no_guess_of_a_viewer()
    {
        await FailAsync("unhealthy container: hunter2");
        var path = EventsPath + """&filters={"label":["error=unhealthy container: hunter2"]}""";
        Assert.That((await (await _host.CreateUserAsync("dev", "deployer")).GetAsync(path)).Body, Is.Not.Empty);
        Assert.That((await (await _host.CreateUserAsync("guest", "viewer")).GetAsync(path)).Body, Is.Empty);
    }

    [Test]
    public async Task Event_webhooks_get_only_the_cause()
    {
        await FailAsync(Unhealthy);
        var failed = _host.State.Events.After(EventCursor.Start).Single(item => item.Attributes.ContainsKey("error"));
        foreach (var message in new[] { WebhookMessage.Of(failed, _host.State.Cluster!.Id), SlackMessage.Of(failed) })
            Assert.That(
                Encoding.UTF8.GetString(message.Body),
                Does.Contain("unhealthy container: ").And.Contain("service").And.Not.Contain("hunter2"));
    }

    private string EventsPath =>
        $"/events?tasks=1&since=1&until={_host.State.Events.After(EventCursor.Start).Max(item => item.At).ToUnixTimeSeconds() + 1}";

    private async Task<ServiceTask> FailAsync(string error)
    {
        var task = await _host.AddTaskAsync(Web, 1, TaskState.Running, FakeNode.Id.Value);
        await _host.ApplyAsync(Change.Update(task with
        {
            Desired = TaskState.Running, Status = task.Status.WithError(error) with { State = TaskState.Failed },
        }));
        return task;
    }

    [Test]
    public void The_output_of_a_dump_command_is_hidden() => Assert.That(
        Orchestrator.Core.Security.ErrorOutput.Hide("exit code 1: the command's standard error ends with: bad password hunter2"),
        Is.EqualTo("exit code 1: the command's standard error ends with: <hidden>"));
}
