using System.Text;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Access;

/// <summary>The stack "shop" was deployed twice, with different passwords in each container of its pod.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class VariableValueTests
{
    private const string Mark = "Zq81kd";
    private const string Own = "/swarmnet/v1";
    private const string Files = "--resolve-image never -c -";

    private static readonly string[] Specs =
    [
        "/services", "/services?insertDefaults=1", "/services/shop_web", "/tasks", "/tasks/TASK",
        $"{Own}/services/shop_web/revisions?spec=1",
    ];

    private static readonly string[] Diffs =
    [
        "service history shop_web", "service history --format json shop_web", "stack history shop",
        "stack history --format json shop", "rollout history deployment/shop_web", $"stack diff {Files} shop",
        $"stack deploy --dry-run {Files} shop", "service update --dry-run --env-add PASSWORD=third shop_web",
    ];

    private ApiHost _host = null!;
    private TestUser _deployer = null!;
    private ServiceTask _task = null!;

    private Service Web => _host.State.ServiceNamed("shop_web")!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _host.Context.WebUi = new("http://localhost/", () => null);
        _deployer = await _host.CreateUserAsync("dev", "deployer");
        foreach (var version in (string[])["first", "second"])
        {
            var deployed = await RunAsync(_deployer, $"stack deploy -d {Files} shop", version);
            Assert.That(deployed.ExitCode, Is.Zero, deployed.Error);
        }
        _task = await _host.AddTaskAsync(Web, 1, TaskState.Running, FakeNode.Id.Value);
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [Test]
    public async Task Diffs_and_histories_name_a_variable_and_show_its_value_only_on_request()
    {
        foreach (var line in Diffs)
        {
            var plain = await RunAsync(_deployer, line);
            Assert.That(plain.Out + plain.Error, Does.Contain("PASSWORD=").And.Not.Contain(Mark), line);
            Assert.That((await RunAsync(_deployer, $"{line} --show-values")).Out, Does.Contain($"=second-{Mark}"), line);
        }
        Assert.That(
            (await RunAsync(_deployer, "service history shop_web")).Out,
            Does.Contain("container proxy: Env: + KEY=<hidden>").And.Contain("container setup: Env: - TOKEN=<hidden>"));
    }

    [Test]
    public async Task Reordered_variables_are_listed_without_values()
    {
        var spec = (await _deployer.GetAsync("/services/shop_web")).Json["Spec"]!.ToJsonString()
            .Replace($"\"PASSWORD=second-{Mark}\",\"MODE=live\"", $"\"MODE=live\",\"PASSWORD=second-{Mark}\"");
        var change = Expect(200, await _deployer.PostAsync($"{Own}/services/shop_web/changes", spec)).Json["Changes"]![0]!;
        Assert.That((string?)change["After"], Is.EqualTo("MODE=<hidden> PASSWORD=<hidden>"));
    }

    [Test]
    public async Task Events_the_audit_log_and_a_planned_rollback_have_no_values()
    {
        using var audit = new TemporaryAuditLog(_host);
        await RunAsync(_deployer, $"stack deploy -d {Files} shop");
        var events = Expect(200, await _host.GetAsync($"/events?since=1&until={Web.Meta.UpdatedAt.ToUnixTimeSeconds() + 1}"));
        Assert.That(events.Body, Does.Contain("shop_web").And.Not.Contain(Mark));
        Assert.That((await _host.GetAsync($"{Own}/audit")).Body, Does.Contain("shop_web").And.Not.Contain(Mark));
        Assert.That(
            (await _deployer.PostAsync($"{Own}/stacks/shop/plan-rollback?to=1", "")).Body,
            Does.Contain("PASSWORD=<hidden>").And.Not.Contain(Mark));
    }

    [TestCase("viewer")]
    [TestCase("deployer elsewhere")]
    [TestCase("read-only token")]
    public async Task A_reader_gets_the_names_but_no_values(string kind)
    {
        await _host.CreateNamespaceAsync("blue");
        var reader = kind switch
        {
            "viewer" => await _host.CreateUserAsync("guest", "viewer"),
            "deployer elsewhere" => await _host.CreateUserAsync("guest", "viewer:*", "deployer:blue"),
            _ => await WebUiTokenAsync("""{"LooksOnly":true}"""),
        };
        foreach (var body in await ReadSpecsAsync(reader))
            Assert.That(body, Does.Contain("PASSWORD=<hidden>").And.Contain("KEY=<hidden>").And.Not.Contain(Mark));
        foreach (var path in (string[])[$"{Own}/services/shop_web/revisions", $"{Own}/stacks/shop/revisions"])
        {
            Assert.That((await reader.GetAsync(path)).Body, Does.Contain("PASSWORD=<hidden>").And.Not.Contain(Mark));
            Assert.That(Expect(403, await reader.GetAsync($"{path}?showValues=1")).Message, Does.Contain("update service"));
        }
    }

    [Test]
    public async Task Options_of_drivers_are_hidden_like_variables()
    {
        const string Spec = """
            {"Name":"share","TaskTemplate":{"LogDriver":{"Name":"splunk","Options":{"splunk-token":"SECRET","tag":"web"}},
             "ContainerSpec":{"Image":"app","Mounts":[{"Type":"volume","Source":"files","Target":"/files","VolumeOptions":
              {"DriverConfig":{"Name":"local","Options":{"type":"cifs","device":"//nas/files","o":"addr=nas,password=SECRET"}}}}]}}}
            """;
        Expect(201, await _host.PostAsync("/services/create", Spec.Replace("SECRET", $"first-{Mark}")));
        Expect(200, await _host.PostAsync(UpdatePath(), Spec.Replace("SECRET", $"second-{Mark}")));
        var viewer = await _host.CreateUserAsync("guest", "viewer");

        foreach (var path in (string[])["/services/share", $"{Own}/services/share/revisions"])
            Assert.That((await viewer.GetAsync(path)).Body, Does.Contain("splunk-token").And.Contain("//nas/files").And.Not.Contain(Mark), path);
        Assert.That((await _deployer.GetAsync($"{Own}/services/share/revisions?showValues=1")).Body, Does.Contain($"password=second-{Mark}"));
        var copy = (await viewer.GetAsync("/services/share")).Json["Spec"]!.ToJsonString();
        Assert.That(Expect(400, await _host.PostAsync(UpdatePath(), copy)).Message, Does.Contain("placeholder"));

        string UpdatePath() => $"/services/share/update?version={_host.State.ServiceNamed("share")!.Meta.Version}";
    }

    [Test]
    public async Task A_user_who_may_update_reads_the_values_and_writes_them_back()
    {
        foreach (var user in (TestUser[])[_deployer, await WebUiTokenAsync("{}")])
            Assert.That(await ReadSpecsAsync(user), Has.All.Contain(Mark));
        var spec = (await _deployer.GetAsync("/services/shop_web")).Json["Spec"]!;
        spec["Labels"]!["team"] = "a";
        Expect(200, await _deployer.PostAsync($"/services/shop_web/update?version={Web.Meta.Version}", spec.ToJsonString()));
        Assert.That(Web.Spec.Template.Container.Env, Does.Contain($"PASSWORD=second-{Mark}"));
    }

    [Test]
    public async Task A_task_of_another_namespace_has_values_only_for_a_user_who_may_update_there()
    {
        await _host.CreateNamespaceAsync("blue");
        var blue = await _host.CreateUserAsync("ann", "deployer:blue");
        Expect(201, await blue.PostAsync("/services/create", """
            {"Name":"api","TaskTemplate":{"ContainerSpec":{"Image":"app","Env":["BLUE=1"]}}}
            """));
        await _host.AddTaskAsync(_host.State.In("blue").ServiceNamed("api")!, 1, TaskState.Running, FakeNode.Id.Value);
        var user = await _host.CreateUserAsync("bob", "deployer:default", "viewer:*");
        Assert.That(
            (await user.GetAsync($$"""/tasks?filters={"node":["{{FakeNode.Id.Value}}"]}""")).Body,
            Does.Contain(Mark).And.Contain("BLUE=<hidden>"));
    }

    [TestCase("PASSWORD")]
    [TestCase("KEY")]
    [TestCase("TOKEN")]
    public async Task A_hidden_value_is_not_stored(string name)
    {
        var spec = (await _deployer.GetAsync("/services/shop_web")).Json["Spec"]!.ToJsonString()
            .Replace($"{name}=second-{Mark}", $"{name}=<hidden>");
        var updated = await _deployer.PostAsync($"/services/shop_web/update?version={Web.Meta.Version}", spec);
        var created = await _deployer.PostAsync("/services/create", spec.Replace("shop_web", "copy"));
        Assert.That(
            new[] { Expect(400, updated).Message, Expect(400, created).Message },
            Has.All.Contain($"variable {name} has the placeholder <hidden>"));
    }

    [Test]
    public async Task A_stored_value_that_equals_the_placeholder_blocks_no_update()
    {
        var template = Web.Spec.Template with { Container = Web.Spec.Template.Container with { Env = ["A=<hidden>"] } };
        await _host.ApplyAsync(Change.Update(Web with { Spec = Web.Spec with { Template = template } }));
        var updated = await RunAsync(_deployer, "service update -d --env-add B=1 shop_web");
        Assert.That(Web.Spec.Template.Container.Env, Is.EqualTo(["A=<hidden>", "B=1"]), updated.Error);
    }

    [Test]
    public async Task A_reviewer_gets_exact_previews_without_values()
    {
        await _host.CreateRoleAsync("reviewer", "plan:service");
        var reviewer = await _host.CreateUserAsync("eve", "viewer", "reviewer");
        var scaled = await RunAsync(reviewer, "service update --dry-run --replicas 3 shop_web");
        Assert.That(scaled.Out, Does.Contain("Replicas: 1 -> 3").And.Not.Contain("Env"), scaled.Error);
        var diff = await RunAsync(reviewer, $"stack diff {Files} shop");
        Assert.That(diff.Out, Does.Contain("+ PASSWORD=<hidden>").And.Not.Contain("MODE").And.Not.Contain(Mark));
        foreach (var line in Diffs)
        {
            var refused = await RunAsync(reviewer, $"{line} --show-values");
            Assert.That(refused.Out + refused.Error, Does.Contain("\"update service\"").And.Not.Contain(Mark), line);
        }
    }

    [Test]
    public async Task A_viewer_cannot_read_the_stored_manifest_of_an_applied_workload()
    {
        foreach (var version in (string[])["first", "second"])
        {
            var applied = await RunAsync(_deployer, "apply -f -", version);
            Assert.That(applied.ExitCode, Is.Zero, applied.Error);
        }
        var viewer = await _host.CreateUserAsync("guest", "viewer");
        Assert.That(_host.State.Configs, Has.Count.EqualTo(2));
        foreach (var id in _host.State.Configs.Keys)
        {
            var data = (string)(await _deployer.GetAsync($"/configs/{id}")).Json["Spec"]!["Data"]!;
            Assert.That(Encoding.UTF8.GetString(Convert.FromBase64String(data)), Does.Contain(Mark));
            Assert.That(Expect(200, await viewer.GetAsync($"/configs/{id}")).Body, Does.Not.Contain("\"Data\""));
        }
        Assert.That((await viewer.GetAsync("/configs")).Body, Does.Contain("applied.").And.Not.Contain("\"Data\""));
    }

    private async Task<List<string>> ReadSpecsAsync(TestUser user)
    {
        List<string> bodies = [];
        foreach (var path in Specs)
            bodies.Add(Expect(200, await user.GetAsync(path.Replace("TASK", _task.Id.Value))).Body);
        using var watch = await user.OpenAsync("GET", $"{Own}/watch");
        using var messages = new StreamReader(await watch.Content.ReadAsStreamAsync());
        bodies.Add((await messages.ReadLineAsync())!);
        await _host.ApplyAsync(Change.Update(Web));
        await messages.ReadLineAsync(); // the empty line that ends a message
        bodies.Add((await messages.ReadLineAsync())!);
        return bodies;
    }

    private async Task<TestUser> WebUiTokenAsync(string request) => new(
        _host, ((string)(await _host.PostAsync($"{Own}/page/tokens", request)).Json["Address"]!).Split("#token=")[1]);

    private static Task<CliOutcome> RunAsync(TestUser user, string line, string version = "third") => user.RunLineAsync(
        line, context => context with { OpenInput = () => new MemoryStream(Encoding.UTF8.GetBytes(Manifest($"{version}-{Mark}"))) });

    private static string Manifest(string password) => $$"""
        apiVersion: apps/v1
        kind: Deployment
        metadata: {name: web}
        spec:
          selector: {matchLabels: {app: web} }
          template:
            metadata: {labels: {app: web} }
            spec:
              initContainers: [{name: setup, image: app, imagePullPolicy: Never, env: [{name: TOKEN, value: {{password}} }]}]
              containers:
                - {name: web, image: app, imagePullPolicy: Never, env: [{name: PASSWORD, value: {{password}} }, {name: MODE, value: live}]}
                - {name: proxy, image: app, imagePullPolicy: Never, env: [{name: KEY, value: {{password}} }]}
        """;
}
