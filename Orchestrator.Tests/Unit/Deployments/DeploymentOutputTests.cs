using System.Text.Json.Nodes;
using Orchestrator.Client.CommandLine;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>What scripts and refused users read.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class DeploymentOutputTests
{
    private DeploymentRig _rig = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _rig = await DeploymentRig.StartAsync();
        await _rig.OkAsync("secret create restic -", "password");
        await _rig.OkAsync(DeploymentRig.Deploy, Shop("one", hasPolicy: false));
        await _rig.OkAsync(DeploymentRig.Deploy, Shop("two"));
    }

    [TearDown]
    public async Task StopAsync() => await _rig.DisposeAsync();

    [TestCase("stack rm -d shop")]
    [TestCase("stack rollback -d shop")]
    [TestCase(DeploymentRig.Deploy)]
    [TestCase("secret update shop_key -")]
    [TestCase("secret rm restic")]
    [TestCase("service rm shop_web shop_db")]
    [TestCase("service scale -d shop_web=2")]
    [TestCase("service update -d --force shop_web")]
    [TestCase("service rollback -d shop_web")]
    [TestCase("network rm shop_default")]
    [TestCase("namespace rm blue")]
    [TestCase("node drain -d node2")]
    [TestCase("node update --availability pause node2")]
    public async Task A_refused_command_prints_only_its_error(string line)
    {
        _rig.User = await _rig.Host.CreateUserAsync("ann", "viewer");
        var outcome = await _rig.RunAsync(line, Shop("three"));
        Assert.That((outcome.ExitCode != 0, outcome.Out), Is.EqualTo((true, "")), outcome.Error);
        Assert.That(outcome.Error, Does.StartWith("Error: ").And.Contain("lacks the permission").And.Not.Contain("Warning"));
    }

    [Test]
    public async Task A_removed_backup_policy_is_a_warning() =>
        Assert.That((await _rig.RunAsync("stack rm -d shop")).Error, Does.StartWith("Warning: volume shop_data will no longer be backed up"));

    [TestCase(DeploymentRig.Diff, "two", ExitCode.Ok)]
    [TestCase(DeploymentRig.Diff, "three", ExitCode.Changes)]
    [TestCase(DeploymentRig.Deploy, "three", ExitCode.Ok)]
    public async Task Json_is_one_object_without_the_values_of_variables(string line, string value, int exitCode)
    {
        var outcome = await _rig.RunAsync($"{line} --format json", Shop(value));
        Assert.That((outcome.ExitCode, outcome.Out.Count('\n')), Is.EqualTo((exitCode, 1)), outcome.Error);
        var json = JsonNode.Parse(outcome.Out)!;
        var web = json["Namespaces"]![0]!["Changes"]!.AsArray().Single(change => (string?)change!["Name"] == "shop_web")!;
        Assert.That(
            ((string?)json["Stack"], (bool)json["Changed"]!, (string?)web["Action"]),
            Is.EqualTo(value == "two" ? ("shop", false, "none") : ("shop", true, "update")));
        Assert.That(outcome.Out, Does.Not.Contain(value));
    }

    [Test]
    public async Task An_unknown_format_deploys_nothing()
    {
        var before = _rig.Objects();
        Assert.That((await _rig.RunAsync($"{DeploymentRig.Deploy} --format yaml", Shop("three"))).ExitCode, Is.EqualTo(ExitCode.Usage));
        Assert.That(_rig.Objects(), Is.EqualTo(before));
    }

    [Test]
    public async Task Lists_have_exact_values_beside_the_text([Values("", " -A")] string flag)
    {
        var service = JsonNode.Parse((await _rig.OkAsync($"service ls --filter name=shop_web --format json{flag}")).Single())!;
        Assert.That(((string?)service["Replicas"], (int)service["RunningTasks"]!, (int)service["DesiredTasks"]!), Is.EqualTo(("0/1", 0, 1)));
        var secret = JsonNode.Parse((await _rig.OkAsync($"secret ls --filter name=restic --format json{flag}")).Single())!;
        Assert.That((string?)secret["CreatedAt"], Does.EndWith(" ago"));
        Assert.That((DateTimeOffset)secret["CreatedTime"]!, Is.EqualTo(_rig.Host.State.In("blue").SecretNamed("restic")!.Meta.CreatedAt));
    }

    private static string Shop(string value, bool hasPolicy = true) => $$"""
        secrets: {key: {content: a} }
        volumes: {data: { {{(hasPolicy ? "x-swarmnet-backup: {repository: /mnt/backups, password-secret: restic}" : "")}} } }
        {{DeploymentRig.Compose($"web: environment: {{A: {value}}}, secrets: [key]", "db: volumes: ['data:/data']")}}
        """;
}
