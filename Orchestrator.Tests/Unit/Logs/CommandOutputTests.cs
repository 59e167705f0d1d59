using System.Text.Json.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Logs;
using Orchestrator.Manager.LogArchive;
using Orchestrator.Tests.Unit.Access;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.LogArchive;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.LogArchive.ArchiveHost;

namespace Orchestrator.Tests.Unit.Logs;

/// <summary>Who reads the output of <c>exec --new</c>. A source without <c>IsCommand</c> is one of version 0.7.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class CommandOutputTests
{
    private const string Secret = "Zq81kd", Plain = "listening", Job = "web-exec-a1b2c3";
    private const string All = "/swarmnet/v1/logs?stdout=1", Period = "stdout=1&since=1";
    private const string JobMode = """ "Mode":{"ReplicatedJob":{}} """;

    private ApiHost _host = null!;
    private ArchiveHost _archive = null!;
    private TestUser _viewer = null!, _deployer = null!;

    [SetUp]
    public async Task StartAsync()
    {
        (_host, _archive) = (await ApiHost.StartManagerAsync(), new(TimeProvider.System));
        _host.Context.Manager = _host.Context.Manager! with { Archive = _archive.Store };
        _host.Context.WebUi = new("http://localhost/", () => null);
        (_viewer, _deployer) = (await _host.CreateUserAsync("guest", "viewer"), await _host.CreateUserAsync("dev", "deployer"));
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        _archive.Dispose();
    }

    [TestCase($"/services/{Job}/logs?stdout=1")]
    [TestCase($"/services/{Job}/logs?stdout=1&follow=1")]
    [TestCase("/tasks/TASK/logs?stdout=1")]
    [TestCase("/swarmnet/v1/tasks/TASK/last-output")]
    public async Task A_viewer_is_refused_the_log_of_a_detached_command(string path)
    {
        var task = await RunDetachedAsync();
        using var response = await _viewer.OpenAsync("GET", path.Replace("TASK", task.Key));
        Assert.That((int)response.StatusCode, Is.EqualTo(403));
        Assert.That(await response.Content.ReadAsStringAsync(), Does.Contain("create exec").And.Not.Contain(Secret));
    }

    [TestCase($"/services/{Job}/logs?stdout=1")]
    [TestCase("/tasks/TASK/logs?stdout=1")]
    [TestCase("/swarmnet/v1/tasks/TASK/last-output")]
    [TestCase(All)]
    public async Task A_deployer_reads_it(string path)
    {
        var task = await RunDetachedAsync();
        Assert.That((await _deployer.GetAsync(path.Replace("TASK", task.Key))).Body, Does.Contain(Secret));
    }

    [Test]
    public async Task A_merged_log_omits_it([Values("", "&since=1", "&since=1&regex=Zq|list")] string query, [Values] bool isMarked)
    {
        var task = await RunDetachedAsync();
        await ArchiveAsync(Source(Job, task.Key) with { ServiceId = task.ServiceId.Value, IsCommand = isMarked ? true : null }, Secret);
        await RunAsync(await _host.CreateServiceAsync("web"), Plain);
        Assert.That((await _viewer.GetAsync(All + query)).Body, Does.Contain(Plain).And.Not.Contain(Secret));
    }

    [Test]
    public async Task After_the_removal_of_its_job_it_still_needs_the_permission(
        [Values($"/services/{Job}/logs", "/tasks/gonetask1/logs", "/swarmnet/v1/logs")] string path, [Values] bool isMarked)
    {
        await ArchiveAsync(Source(Job, "gonetask1") with { IsCommand = isMarked ? true : null }, Secret);
        var refused = await _viewer.GetAsync($"{path}?{Period}");
        Assert.That((refused.Status, refused.Body.Contains(Secret)), Is.EqualTo((path == "/swarmnet/v1/logs" ? 200 : 403, false)));
        Assert.That((await _deployer.GetAsync($"{path}?{Period}")).Body, Does.Contain(Secret));
    }

    [Test]
    public async Task It_needs_the_host_permissions_of_the_copied_service([Values] bool isRemoved)
    {
        await _host.CreateAsync(PrivilegeRig.Spec("web", PrivilegeRig.Bind));
        await (isRemoved ? ArchiveAsync(Source(Job, "gonetask1") with { IsCommand = true }, Secret) : RunDetachedAsync());
        PrivilegeRig.AssertDenied(await _deployer.GetAsync($"/services/{Job}/logs?{Period}"), "use host-mount");
        Assert.That((await _host.GetAsync($"/services/{Job}/logs?{Period}")).Body, Does.Contain(Secret));
    }

    [TestCase("create:exec", "create service")]
    [TestCase("create:service", "create exec")]
    public async Task It_needs_both_permissions_of_the_command(string held, string missing)
    {
        await RunDetachedAsync();
        await _host.CreateRoleAsync("half", "read:log", held);
        var user = await _host.CreateUserAsync("ann", "half");
        PrivilegeRig.AssertDenied(await user.GetAsync($"/services/{Job}/logs?stdout=1"), missing);
    }

    [Test]
    public async Task Only_a_writable_token_of_the_web_UI_reads_it([Values] bool isWritable)
    {
        await RunDetachedAsync();
        var created = await _host.PostAsync("/swarmnet/v1/page/tokens", isWritable ? "{}" : """{"LooksOnly":true}""");
        var token = new TestUser(_host, ((string)created.Json["Address"]!).Split("#token=")[1]);
        Assert.That(Expect(200, await token.GetAsync(All)).Body.Contains(Secret), Is.EqualTo(isWritable));
    }

    [Test]
    public async Task An_attached_command_that_was_archived_is_hidden_from_viewers(
        [Values("/services/web/logs", "/tasks/TASK/logs", "/swarmnet/v1/stacks/shop/logs", "/swarmnet/v1/logs")] string path,
        [Values] bool isRunning)
    {
        var web = await _host.CreateServiceAsync("web");
        var task = isRunning ? (await RunAsync(await _host.CreateServiceAsync(Job), "")).Key : "gonetask1";
        var source = Source("web", task) with { ServiceId = web.Key, Slot = 0, Group = new() { Name = "web", Stack = "shop" } };
        await ArchiveAsync(source, Secret);
        path = $"{path.Replace("TASK", task)}?{Period}";
        Assert.That((await _viewer.GetAsync(path)).Body, Does.Not.Contain(Secret));
        Assert.That((await _viewer.GetAsync("/services/web/logs?stdout=1")).Body, Does.Not.Contain(Secret));
        Assert.That((await _deployer.GetAsync($"/services/web/logs?{Period}")).Body, Does.Contain(Secret));
    }

    [Test]
    public async Task Events_tell_a_global_task_from_an_attached_command([Values] bool areEventsDropped)
    {
        var web = await _host.CreateServiceAsync("web");
        foreach (var (service, line) in new[] { (web, Plain), (await _host.CreateServiceAsync(Job), Secret) })
        {
            var task = await RunAsync(service, "");
            await ArchiveAsync(Source("web", task.Key) with { ServiceId = web.Key, Slot = 0 }, line);
            await _host.ApplyAsync(Change.Delete(task));
        }
        if (areEventsDropped)
        {
            await new ArchiveUpkeep(_archive.Store, _host.Store, _ => default, TimeProvider.System).RoundAsync(default);
            var config = new Config { Id = new FileId("later"), Meta = ApiHost.Now(), Name = "later" };
            var at = TimeProvider.System.GetUtcNow().AddDays(2);
            await _host.Proposer.ProposeAsync(Transaction.Of([Change.Create(config)]) with { At = at }, default);
        }
        Assert.That((await _viewer.GetAsync($"/services/web/logs?{Period}")).Body, Does.Contain(Plain).And.Not.Contain(Secret));
    }

    [TestCase("backfill", JobMode)]
    [TestCase("migrate", $$""" {{JobMode}},"Labels":{"swarmnet.run":"on-change"} """)]
    [TestCase("ci-exec-runner", JobMode)]
    public async Task A_viewer_reads_jobs_and_one_shots(string name, string settings)
    {
        var service = await _host.CreateAsync(PrivilegeRig.Spec(name, service: settings));
        await RunAsync(service, Plain);
        await ArchiveAsync(Source(name, "gonetask1") with { ServiceId = service.Key }, "earlier");
        Assert.That((await _viewer.GetAsync($"/services/{name}/logs?{Period}")).Body, Does.Contain(Plain).And.Contain("earlier"));
    }

    [TestCase("backfill", 1, null)]
    [TestCase("ci-exec-runner", 1, false)]
    [TestCase("agent", 0, false)]
    public async Task A_viewer_reads_removed_services(string name, int slot, bool? isCommand)
    {
        await ArchiveAsync(Source(name, "gonetask1") with { Slot = slot, IsCommand = isCommand }, Plain);
        Assert.That((await _viewer.GetAsync($"/services/{name}/logs?{Period}")).Body, Does.Contain(Plain));
    }

    [TestCase(Job, "NONE", true, true)]
    [TestCase(Job, "NONE", false, true)]
    [TestCase("ci-exec-runner", "CMD", false, false)]
    [TestCase("web", "NONE", false, false)]
    public async Task A_read_only_socket_is_refused_only_the_container_of_a_command(string name, string check, bool onManager, bool isRefused)
    {
        var container = JsonNode.Parse($$"""
            {"Config":{"Healthcheck":{"Test":["{{check}}"]},"Labels":{"com.docker.swarm.service.name":"{{name}}",
             "swarmnet.namespace":"default","swarmnet.task.id":"{{(await RunDetachedAsync()).Key}}"} } }
            """);
        var manager = onManager ? _host.Context.Manager : null;
        Assert.That(
            () => CommandOutput.Require(new("socket", AccessRole.ReadOnlySocket), manager, container),
            isRefused ? Throws.InstanceOf<ApiException>().With.Message.Contains("create exec") : Throws.Nothing);
        Assert.That(() => CommandOutput.Require(new("dev", BuiltInRoles.Find("deployer")!), manager, container), Throws.Nothing);
    }

    [Test]
    public async Task The_command_line_names_the_missing_permission()
    {
        await RunDetachedAsync();
        var outcome = await _viewer.RunLineAsync($"service logs {Job}");
        Assert.That(outcome.ExitCode, Is.Not.Zero);
        Assert.That(outcome.Error, Does.Contain("\"create exec\" in namespace default: the output of exec --new needs"));
    }

    private async Task<ServiceTask> RunDetachedAsync() => await RunAsync(
        await _host.CreateAsync(PrivilegeRig.Spec(Job, service: $$""" {{JobMode}},"Labels":{"{{OneOffLabels.Detached}}":"true"} """)), Secret);

    private async Task<ServiceTask> RunAsync(Service service, string line)
    {
        var task = await _host.AddTaskAsync(service, 1, TaskState.Running, FakeNode.Id.Value);
        _host.Logs.Say(task.Id, line + "\n");
        _host.Logs.End(task.Id);
        return task;
    }

    private async Task ArchiveAsync(ArchiveSource source, string line) =>
        await _archive.AddAsync(Block(source, 0, TimeProvider.System.GetUtcNow().AddHours(-1), line));
}
