using System.Text;
using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Deployments;
using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>A stack's config follows its files, like a variable. Only a secret keeps a command's content.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class EditedConfigTests
{
    private const string Diff = "stack diff --prune --resolve-image never -c - shop";

    private const string File = """
        services: { web: { image: app, configs: [app], secrets: [key] } }
        configs: { app: { content: file } }
        secrets: { key: { content: file } }
        """;

    private ManifestCluster _cluster = null!;

    private Config Config => _cluster.State.In("").ConfigNamed("shop_app")!;

    private string Contents =>
        $"{Encoding.UTF8.GetString(Config.Data.Span)} {Encoding.UTF8.GetString(_cluster.State.In("").SecretNamed("shop_key")!.Data.Span)}";

    [SetUp]
    public async Task StartAsync()
    {
        _cluster = await ManifestCluster.StartAsync();
        await DeployAsync();
    }

    [TearDown]
    public async Task StopAsync() => await _cluster.DisposeAsync();

    [Test]
    public async Task A_deployment_resets_a_config_and_keeps_a_secret([Values] bool isMarkedAsManual)
    {
        var deployed = Config;
        await _cluster.OkAsync("secret update shop_key -", "command");
        Assert.That((await _cluster.RunAsync("config update shop_app -", "command")).Error, Does.Contain("next deployment of stack shop resets"));
        if (isMarkedAsManual) // as version 0.7 stored it
            await _cluster.Host.ApplyAsync(Change.Update(
                Config with { IsManual = true, DeployedDigest = Control.Secrets.ManualRotations.DigestOf(deployed) }));

        var diff = await _cluster.RunAsync(Diff, File);
        Assert.That((diff.ExitCode, diff.Out.Contains("config shop_app", StringComparison.Ordinal)), Is.EqualTo((ExitCode.Changes, true)), diff.Out);
        await DeployAsync();

        Assert.That(Contents, Is.EqualTo("file command"));
        Assert.That(_cluster.Service("shop_web").Spec.Template.Container.Configs.Single().Id, Is.EqualTo(Config.Id));
        Assert.That((await _cluster.RunAsync(Diff, File)).ExitCode, Is.Zero);
    }

    [Test]
    public async Task A_rollback_resets_it_too()
    {
        await _cluster.OkAsync("config update shop_app -", "command");
        await _cluster.OkAsync("stack rollback -d --to 1 shop");
        Assert.That(Contents, Is.EqualTo("file file"));
    }

    private async Task DeployAsync()
    {
        await _cluster.OkAsync("stack deploy -d --resolve-image never -c - shop", File);
        await _cluster.Host.CompleteDeploymentsAsync();
    }
}
