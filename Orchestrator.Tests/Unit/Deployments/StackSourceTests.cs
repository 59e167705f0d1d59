using System.Text;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Serialization;
using static Orchestrator.Tests.Unit.Deployments.DeploymentRig;

namespace Orchestrator.Tests.Unit.Deployments;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class StackSourceTests
{
    private ProjectRig _project = null!;

    private DeploymentRig Rig => _project.Rig;

    private IReadOnlyList<StackRevision> Revisions => new StackRevisions(Rig.Host.State.In("blue"), "shop").All;

    [SetUp]
    public async Task StartAsync() => _project = await ProjectRig.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _project.DisposeAsync();

    [Test]
    public async Task The_merged_files_are_stored_before_interpolation_and_without_secrets()
    {
        _project.Files["prod.yaml"] = "include: ['${DIR}/db.yaml']\nservices: {web: {environment: ['B=${PW}', 'C=c$$${PW}']}}";
        _project.Files["parts/db.yaml"] = Compose("db: environment: [D=literal], env_file: [{path: db.env}]");
        _project.Files["parts/db.env"] = "E=hunter2";
        await _project.DeployAsync(
            "x-key: &key hunter2\nsecrets: {s: {content: *key}}\nconfigs: {c: {content: literal}}\n"
            + Compose("web: image: 'app:${TAG}', environment: {A: literal}, secrets: [s]"),
            "PW=hunter2\nTAG=7\nDIR=parts", "-c compose.yaml -c prod.yaml shop");
        Assert.That(Encoding.UTF8.GetString(RecordSerializer.Serialize(Revisions[^1].Source)), Does.Not.Contain("hunter2"));
        Assert.That(await PrintAsync(), Does.StartWith("# Deployed from: compose.yaml, prod.yaml\n").And.Not.Contain("literal")
            .And.Contain("app:${TAG}").And.Contain("A: \"<hidden>\"").And.Contain("B: \"${PW}\"").And.Contain("/shop/parts/db.env"));
        Assert.That(await PrintAsync("--show-values "), Does.Contain("A: literal").And.Contain("c$$${PW}").And.Contain("D=literal"));

        Rig.User = await Rig.Host.CreateUserAsync("ann", "viewer:blue");
        Assert.That(await PrintAsync(), Does.Contain("app:${TAG}"));
        var denied = await Rig.RunAsync("stack config --show-values shop");
        Assert.That((denied.Out, denied.Error.Contains("needed to show the values")), Is.EqualTo(("", true)));
    }

    [TestCase("'https://ci:hunter2@git.test/shop.git'")]
    [TestCase("{context: 'https://ci:hunter2@git.test/shop.git'}")]
    [TestCase("{context: ., cache_to: ['type=s3,secret_access_key=hunter2']}")]
    [TestCase("{context: ., dockerfile_inline: \"FROM app\\nENV KEY hunter2\"}")]
    public async Task The_credentials_of_a_build_are_hidden(string build)
    {
        await _project.DeployAsync(Compose($"web: image: app, build: {build}", "job: image: job, build: {target: tests}"));
        Assert.That(await PrintAsync(), Does.Not.Contain("hunter2").And.Contain("target: tests"));
        Assert.That(await PrintAsync("--show-values "), Does.Contain("hunter2"));
    }

    [Test]
    public async Task Each_namespace_stores_its_own_manifests_without_the_data_of_secrets()
    {
        await Rig.Host.CreateNamespaceAsync("green", "{}");
        await Rig.OkAsync(Deploy, $$"""
            {apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {password: hunter2} }
            ---
            {apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {mode: literal} }
            ---
            {{Workload("web", "blue")}}
            ---
            {{Workload("other", "green")}}
            """);
        Assert.That(await PrintAsync(), Does.Contain("standard input").And.Contain("name: web").And.Not.Contain("literal"));
        Assert.That(await PrintAsync("--show-values "),
            Does.Contain("value: literal").And.Contain("mode: literal").And.Not.Contain("hunter2").And.Not.Contain("other"));

        static string Workload(string name, string ns) => $$"""
            {apiVersion: apps/v1, kind: Deployment, metadata: {name: {{name}}, namespace: {{ns}} }, spec: {
              selector: {matchLabels: {app: a} }, template: {metadata: {labels: {app: a} },
              spec: {containers: [{name: c, image: app, env: [{name: A, value: literal}]}]} } } }
            """;
    }

    [Test]
    public async Task A_change_of_only_the_source_adds_no_revision_and_none_writes_nothing()
    {
        await _project.DeployAsync(Compose("web: user: ann"));
        await Rig.Host.CompleteDeploymentsAsync();
        await _project.DeployAsync(Compose("web: user: '${WHO}'"), "WHO=ann");
        Assert.That((Revisions.Count, (await PrintAsync()).Contains("${WHO}")), Is.EqualTo((1, true)));
        var before = Rig.Host.State;
        await _project.DeployAsync(Compose("web: user: '${WHO}'"), "WHO=ann");
        Assert.That(Rig.Host.State, Is.SameAs(before));
    }

    [Test]
    public async Task The_source_follows_rollbacks_single_services_and_other_commands()
    {
        await _project.DeployAsync(Compose("web: user: ann", "job:"));
        await _project.DeployAsync(Compose("web: user: bob", "job:"), arguments: "shop web");
        Assert.That(await PrintAsync(), Does.Contain("user: bob").And.Contain("deployed from it: shop_web\n"));
        await Rig.OkAsync("stack rollback -d --to 1 shop");
        Assert.That(await PrintAsync(), Does.Contain("user: ann").And.Not.Contain("Only").And.Not.Contain("Other"));
        await Rig.OkAsync("service scale -d shop_web=3");
        Assert.That(await PrintAsync(), Does.Contain("user: ann").And.Contain("Other commands have changed"));
    }

    [Test]
    public async Task Files_above_the_limit_are_deployed_and_only_named()
    {
        var configs = Enumerable.Range(0, 12).Select(number => $"c{number}: {{content: *text}}");
        await _project.DeployAsync(
            $"x-text: &text {new string('a', 100_000)}\nconfigs: {{{string.Join(", ", configs)}}}\n{Compose("web:")}");
        var outcome = await Rig.RunAsync("stack config shop");
        Assert.That((outcome.Out, outcome.Error.Contains("too large")), Is.EqualTo(("# Deployed from: compose.yaml\n", true)));
    }

    [TestCase("command: 'serve LONG --port VALUE LONG'")]
    [TestCase("volumes: ['/srv/LONG/VALUE/LONG:/data', '/srv/b/VALUE:/LONG']")]
    public async Task A_diff_shows_the_part_of_a_long_value_that_differs(string setting)
    {
        var padding = new string('x', 100);
        var file = Compose($"web: {setting}").Replace("LONG", padding);
        await Rig.OkAsync(Deploy, file.Replace("VALUE", "first"));
        var lines = (await Rig.RunAsync($"{Diff} --show-values", file.Replace("VALUE", "later"))).Out.Split('\n')
            .Where(line => line.Contains("Args") || line.Contains("Mounts")).ToList();
        Assert.That(lines, Is.Not.Empty.And.All.Match("first|later").And.Some.Contain("first").And.Some.Contain("later"));
        Assert.That(string.Concat(lines), Does.Not.Contain(padding));
    }

    private async Task<string> PrintAsync(string flags = "") => string.Join('\n', await Rig.OkAsync($"stack config {flags}shop"));
}
