using Orchestrator.Client.CommandLine;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>The changes that a manager derives from a file and the cluster's state.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class StackChangesTests
{
    private const string Files = """
        services:
          web: { image: registry.test/app, networks: [front, lan], secrets: [token], configs: [page, shared] }
        networks:
          front: { internal: true }
          lan: { external: true }
        secrets:
          token: { environment: SWARMNET_NAMESPACE }
        configs:
          page: { content: hello }
          shared: { external: true }
        """;

    private DeploymentRig _rig = null!;

    [SetUp]
    public async Task StartAsync() => _rig = await DeploymentRig.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _rig.DisposeAsync();

    [Test]
    public async Task An_empty_stack_gets_everything_but_external_objects_once()
    {
        await CreateExternalsAsync();
        Assert.That(await _rig.OkAsync(DeploymentRig.Deploy, Files), Is.EqualTo(new[]
        {
            "Creating network shop_front", "Creating secret shop_token", "Creating config shop_page", "Creating service shop_web",
        }));
        await _rig.OkAsync("service update -d --force shop_web");
        Assert.That(await _rig.OkAsync(DeploymentRig.Diff, Files), Is.EqualTo(new[] { "Nothing would change." }));
    }

    [TestCase("content: hallo", "~ config shop_page: content changed")]
    [TestCase("content: hello, labels: {team: a}", "~ config shop_page: labels changed")]
    public async Task Changed_data_and_changed_labels_are_different_changes(string page, string expected)
    {
        await CreateExternalsAsync();
        await _rig.OkAsync(DeploymentRig.Deploy, Files);
        Assert.That((await _rig.RunAsync(DeploymentRig.Diff, Files.Replace("content: hello", page))).Out, Does.StartWith(expected));
    }

    [Test]
    public async Task A_foreign_config_with_the_same_content_stays_foreign()
    {
        await CreateExternalsAsync();
        await _rig.OkAsync("config create shop_page -", "hello");
        Assert.That(await _rig.OkAsync(DeploymentRig.Deploy, Files), Has.None.Contains("config"));
    }

    [Test]
    public async Task Only_services_of_the_stack_itself_are_pruned()
    {
        await _rig.OkAsync(DeploymentRig.Deploy + "_x", DeploymentRig.Compose("web:"));
        await _rig.OkAsync(DeploymentRig.Deploy, DeploymentRig.Compose("web:", "old:"));
        var lines = (await _rig.RunAsync(DeploymentRig.Diff, DeploymentRig.Compose("web:"))).Out.Split('\n');
        Assert.That(lines.Where(line => line.StartsWith('-')), Is.EqualTo(new[] { "- service shop_old" }));
    }

    [Test]
    public async Task Conflicts_with_the_cluster_are_reported_by_line()
    {
        await _rig.OkAsync("service create -d --no-resolve-image --name shop_web registry.test/app");
        await _rig.OkAsync("network create -d overlay shop_front");
        await _rig.OkAsync("secret create shop_token -", "other");
        await _rig.OkAsync("config create shop_page -", "hallo");
        var outcome = await _rig.RunAsync(DeploymentRig.Deploy, Files);
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.NotFound));
        Assert.That(outcome.Error.Split('\n').Select(line => line.Split(':')).Where(parts => parts.Length > 3).Select(parts => parts[1] + parts[2]), Is.EqualTo(new[]
        {
            "4 network shop_front already exists and does not belong to this stack",
            "5 external network lan does not exist",
            "7 secret shop_token already exists with different content and does not belong to this stack",
            "9 config shop_page already exists with different content and does not belong to this stack",
            "10 external config shared does not exist",
            "2 service shop_web already exists and does not belong to this stack",
        }));
    }

    private async Task CreateExternalsAsync()
    {
        await _rig.OkAsync("network create -d overlay lan");
        await _rig.OkAsync("config create shared -", "x");
    }
}
