using System.Text;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Deployments;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Access;

/// <summary>The stack "shop" was deployed twice. Each password names its place and its version.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class CommandValueTests
{
    private const string Mark = "Zq81kd";
    private const string Own = "/swarmnet/v1";
    private const string Files = "--resolve-image never -c -";

    private const string Compose = """
        x-swarmnet-semantics: compose
        secrets: {restic: {external: true}}
        volumes:
          data:
            x-swarmnet-backup: {repository: /mnt/backups, password-secret: restic, command: dump -pdump-SECRET,
                                restore-command: [load, -pload-SECRET]}
        services:
          web:
            image: app
            entrypoint: [entrypoint-SECRET]
            command: serve --requirepass args-SECRET
            healthcheck: {test: [CMD, ping, -a, health-SECRET], interval: 7s}
            pre_stop: [{command: [stop, prestop-SECRET]}]
            post_start: [{command: start poststart-SECRET}]
            volumes: ["data:/data"]
            deploy:
              labels:
                - swarmnet.ready.cmd=check ready-SECRET
                - swarmnet.live.http=:80/health?token=query-SECRET
                - 'swarmnet.live.http-headers=["Authorization: header-SECRET"]'
                - team=shoes
          proxy:
            image: app
            x-swarmnet-pod: {of: web, kind: sidecar}
            command: [sideargs-SECRET]
            healthcheck: {test: check sidehealth-SECRET}
            deploy: {labels: {swarmnet.live.exec: '["check", "sideprobe-SECRET"]'}}
        """;

    private static readonly string[] Places =
    [
        "entrypoint", "args", "health", "prestop", "poststart", "ready", "query", "header", "sideargs", "sidehealth",
        "sideprobe",
    ];

    private ApiHost _host = null!;
    private TestUser _deployer = null!;

    private Service Web => _host.State.ServiceNamed("shop_web")!;

    private string UpdatePath => $"/services/shop_web/update?version={Web.Meta.Version}";

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        await _host.Proposer.ProposeAsync(new Transaction { Format = Transaction.CurrentFormat }, default);
        _deployer = await _host.CreateUserAsync("dev", "admin");
        Expect(201, await _host.PostAsync("/secrets/create", """{"Name":"restic","Data":"YS1sb25nLXBhc3N3b3Jk"}"""));
        foreach (var version in (string[])["first", "second"])
        {
            var deployed = await RunAsync(_deployer, $"stack deploy -d {Files} shop", Compose, version);
            Assert.That(deployed.ExitCode, Is.Zero, deployed.Error);
            Assert.That(deployed.Out + deployed.Error, Does.Not.Contain(Mark));
            await _host.CompleteDeploymentsAsync();
        }
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("service history shop_web")]
    [TestCase("stack history shop")]
    [TestCase($"stack diff {Files} shop")]
    [TestCase($"stack deploy --dry-run {Files} shop")]
    public async Task A_diff_names_each_changed_field_and_shows_its_value_only_on_request(string line)
    {
        var plain = await RunAsync(_deployer, $"{line} --format json");
        Assert.That(plain.Out + plain.Error, Does.Not.Contain(Mark));
        string[] fields =
        [
            "TaskTemplate.ContainerSpec.Command", "TaskTemplate.ContainerSpec.Args",
            "TaskTemplate.ContainerSpec.Healthcheck.Test", "Labels.swarmnet.pre-stop", "Labels.swarmnet.startup.exec",
            "Labels.swarmnet.ready.cmd", "Labels.swarmnet.live.http", "Labels.swarmnet.live.http-headers",
            "[proxy].ContainerSpec.Args", "[proxy].ContainerSpec.Healthcheck.Test", "[proxy].Options.swarmnet.live.exec",
        ];
        foreach (var field in fields)
            Assert.That(plain.Out, Does.Contain($"{field}\""), plain.Error);
        var shown = await RunAsync(_deployer, $"{line} --format json --show-values");
        foreach (var place in Places)
            Assert.That(shown.Out, Does.Contain($"{place}-second-{Mark}"));
    }

    [Test]
    public async Task Tables_and_previews_of_updates_and_rollbacks_have_no_commands()
    {
        Assert.That((await RunAsync(_deployer, $"stack diff {Files} shop")).Out, Does.Not.Contain(Mark)
            .And.Contain("ContainerSpec.Args: <hidden> -> <hidden>")
            .And.Contain("Healthcheck.Test: CMD <hidden> -> CMD <hidden>")
            .And.Contain("restore-command: <hidden> -> <hidden>"));
        foreach (var line in (string[])["service update --dry-run --args other shop_web", "stack rollback --dry-run shop"])
        {
            var preview = await RunAsync(_deployer, line);
            Assert.That(preview.Out + preview.Error, Does.Contain("Args: <hidden>").And.Not.Contain(Mark), line);
        }
    }

    [Test]
    public async Task A_viewer_gets_no_command_on_any_route()
    {
        var task = await _host.AddTaskAsync(Web, 1, TaskState.Running, FakeNode.Id.Value);
        var viewer = await _host.CreateUserAsync("guest", "viewer");
        string[] paths =
        [
            "/services", "/services?insertDefaults=1", "/services/shop_web", "/tasks", $"/tasks/{task.Id}",
            $"{Own}/services/shop_web/revisions?spec=1", $"{Own}/stacks/shop/revisions", $"{Own}/stacks/shop/source",
        ];
        foreach (var path in paths)
            Assert.That(Expect(200, await viewer.GetAsync(path)).Body, Does.Contain("<hidden>").And.Not.Contain(Mark), path);
        string[] lines =
        [
            "service inspect --pretty shop_web", "service ps shop_web", "explain service shop_web", "stack services shop",
            "volume backup --show shop_data",
        ];
        foreach (var line in lines)
        {
            var outcome = await RunAsync(viewer, line);
            Assert.That(outcome.Out, Is.Not.Empty.And.Not.Contain(Mark), $"{line}: {outcome.Error}");
        }
        using var watch = await viewer.OpenAsync("GET", $"{Own}/watch");
        using var messages = new StreamReader(await watch.Content.ReadAsStreamAsync());
        Assert.That(await messages.ReadLineAsync(), Does.Contain("shop_web").And.Not.Contain(Mark));

        var spec = (await viewer.GetAsync("/services/shop_web")).Json["Spec"]!;
        Assert.That((string?)spec["Labels"]!["team"], Is.EqualTo("shoes"));
        Assert.That((long?)spec["TaskTemplate"]!["ContainerSpec"]!["Healthcheck"]!["Interval"], Is.EqualTo(7_000_000_000));
    }

    [TestCase("/services")]
    [TestCase("/tasks")]
    public async Task A_label_filter_confirms_no_guess_of_a_viewer(string list)
    {
        await _host.AddTaskAsync(Web, 1, TaskState.Running, FakeNode.Id.Value);
        var viewer = await _host.CreateUserAsync("guest", "viewer");
        var path = $$"""{{list}}?filters={"label":["swarmnet.ready.cmd=check ready-second-{{Mark}}"]}""";
        Assert.That((await _deployer.GetAsync(path)).Json.AsArray(), Is.Not.Empty);
        Assert.That((await viewer.GetAsync(path)).Json.AsArray(), Is.Empty);
    }

    [Test]
    public async Task A_deployer_reads_the_commands_and_writes_them_back_as_Dockers_client_does()
    {
        var deployer = await _host.CreateUserAsync("ann", "deployer");
        var before = Web.TemplateRevision;
        var spec = (await deployer.GetAsync("/services/shop_web")).Json["Spec"]!;
        spec["Labels"]!["team"] = "hats";
        spec["TaskTemplate"]!.AsObject().Remove("Pod");
        Expect(200, await deployer.PostAsync(UpdatePath, spec.ToJsonString()));
        var body = (await deployer.GetAsync("/services/shop_web")).Json["Spec"]!.ToJsonString();
        foreach (var place in Places)
            Assert.That(body, Does.Contain($"{place}-second-{Mark}"));
        Assert.That((Web.Spec.Labels["team"], Web.TemplateRevision), Is.EqualTo(("hats", before)));
    }

    [Test]
    public async Task The_placeholder_is_not_stored_in_any_command()
    {
        var spec = (await _deployer.GetAsync("/services/shop_web")).Json["Spec"]!.ToJsonString();
        foreach (var place in Places)
        {
            var copy = spec.Replace($"\"{place}-second-{Mark}", "\"<hidden>").Replace($" {place}-second-{Mark}", " <hidden>")
                .Replace($"u0022{place}-second-{Mark}", "u0022<hidden>").Replace($"={place}-second-{Mark}", "=<hidden>");
            Assert.That(Expect(400, await _deployer.PostAsync(UpdatePath, copy)).Message, Does.Contain("placeholder"), place);
            Assert.That(
                Expect(400, await _deployer.PostAsync("/services/create", copy.Replace("shop_web", "copy"))).Message,
                Does.Contain("placeholder"), place);
        }
        foreach (var file in (string[])[(await RunAsync(_deployer, "stack config shop")).Out, Compose.Replace("-pdump-SECRET", "<hidden>")])
            Assert.That(
                (await RunAsync(_deployer, $"stack deploy -d {Files} shop", file)).Error, Does.Contain("placeholder"));
    }

    [Test]
    public async Task A_stored_or_quoted_placeholder_blocks_no_update()
    {
        var template = Web.Spec.Template with { Container = Web.Spec.Template.Container with { Args = ["<hidden>"] } };
        await _host.ApplyAsync(Change.Update(Web with { Spec = Web.Spec with { Template = template } }));
        var updated = await RunAsync(_deployer, "service update -d --health-cmd s/<hidden>/x/ shop_web");
        Assert.That(Web.Spec.Template.Container.Health!.Test, Is.EqualTo(["CMD-SHELL", "s/<hidden>/x/"]), updated.Error);
    }

    [Test]
    public async Task A_reviewer_gets_exact_previews_without_commands()
    {
        await _host.CreateRoleAsync("reviewer", "plan:service");
        var reviewer = await _host.CreateUserAsync("eve", "viewer", "reviewer");
        var labelled = await RunAsync(reviewer, "service update --dry-run --label-add team=hats shop_web");
        Assert.That(labelled.Out, Does.Contain("shoes -> hats").And.Not.Contain("hidden"), labelled.Error);
        var diff = await RunAsync(reviewer, $"stack diff {Files} shop");
        Assert.That(diff.Out + diff.Error, Does.Contain("Args: <hidden> -> <hidden>").And.Not.Contain(Mark));
    }

    [Test]
    public async Task The_commands_of_a_backup_policy_are_shown_on_request_and_to_those_who_may_change_them()
    {
        Assert.That(
            (await RunAsync(_deployer, $"stack diff --show-values {Files} shop")).Out,
            Does.Contain($"dump-second-{Mark}").And.Contain($"load-third-{Mark}"));
        var deployer = await _host.CreateUserAsync("ann", "deployer");
        Assert.That((await RunAsync(deployer, "volume backup --show shop_data")).Out, Does.Contain($"dump-second-{Mark}"));
    }

    [Test]
    public async Task The_stored_files_have_commands_only_on_request()
    {
        Assert.That((await RunAsync(_deployer, "stack config shop")).Out, Does.Not.Contain(Mark)
            .And.Contain("command: \"<hidden>\"").And.Contain("- CMD\n").And.Contain("team").And.Contain("interval: 7s"));
        var shown = (await RunAsync(_deployer, "stack config --show-values shop")).Out;
        foreach (var place in Places)
            Assert.That(shown, Does.Contain($"{place}-second-{Mark}"));
    }

    [Test]
    public async Task The_error_for_an_invalid_probe_does_not_quote_it()
    {
        var refused = await RunAsync(_deployer, $"stack diff {Files} shop", Compose.Replace("SECRET\"]'}}", "SECRET\"'}}"));
        Assert.That(refused.Error, Does.Contain("swarmnet.live.exec").And.Not.Contain(Mark));
    }

    [TestCase("command: [SECRET]")]
    [TestCase("args: [--password, SECRET]")]
    [TestCase("livenessProbe: {exec: {command: [check, SECRET]}}")]
    [TestCase("readinessProbe: {httpGet: {port: 80, path: '/health?token=SECRET'}}")]
    [TestCase("startupProbe: {httpGet: {port: 80, httpHeaders: [{name: Authorization, value: SECRET}]}}")]
    [TestCase("lifecycle: {preStop: {exec: {command: [stop, SECRET]}}}")]
    [TestCase("tty: false", "swarmnet.ready.cmd: check SECRET")]
    public async Task A_viewer_gets_no_command_of_a_manifest(string setting, string annotation = "")
    {
        var manifest = $$"""
            {apiVersion: apps/v1, kind: Deployment, metadata: {name: api, annotations: { {{annotation}} } }, spec: {
              selector: {matchLabels: {app: a} }, template: {metadata: {labels: {app: a} },
              spec: {containers: [{name: c, image: app, {{setting}} }]} } } }
            """;
        foreach (var line in (string[])["apply --resolve-image never -f -", $"stack deploy -d {Files} kube"])
        {
            var applied = await RunAsync(_deployer, line, manifest.Replace("api,", line[0] == 'a' ? "api," : "other,"));
            Assert.That(applied.ExitCode, Is.Zero, applied.Error);
        }
        var viewer = await _host.CreateUserAsync("guest", "viewer");
        Assert.That((await viewer.GetAsync("/configs")).Body, Does.Contain("applied.").And.Not.Contain("\"Data\""));
        Assert.That((await viewer.GetAsync("/services")).Body, Does.Not.Contain(Mark));
        var stored = (await RunAsync(viewer, "stack config kube")).Out;
        Assert.That(stored, Does.Contain("image: app").And.Not.Contain(Mark));
        Assert.That((await RunAsync(_deployer, $"stack deploy -d {Files} kube", stored)).Error, Does.Contain("placeholder"));
    }

    private static Task<CliOutcome> RunAsync(TestUser user, string line, string file = Compose, string version = "third") =>
        user.RunLineAsync(line, context => context with
        {
            OpenInput = () => new MemoryStream(Encoding.UTF8.GetBytes(file.Replace("SECRET", $"{version}-{Mark}"))),
        });
}
