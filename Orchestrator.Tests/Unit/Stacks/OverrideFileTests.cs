using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Unit.Deployments;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>Docker Compose merges an override file by itself. A deployment must not lose its ports unnoticed.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class OverrideFileTests
{
    private const string Compose = "services: {web: {image: x}}";
    private const string Override = "compose.override.yml";
    private const string Both = $"-c compose.yaml -c {Override} shop";

    private ProjectRig _project = null!;

    private bool HasPort => _project.Rig.Host.State.In("blue").ServiceNamed("shop_web")!.Spec.Endpoint is { Ports.IsEmpty: false };

    [SetUp]
    public async Task StartAsync()
    {
        _project = await ProjectRig.StartAsync();
        _project.Files[Override] = "services: {web: {ports: ['8000:80']}}";
    }

    [TearDown]
    public async Task StopAsync() => await _project.DisposeAsync();

    [Test]
    public async Task A_first_deployment_is_refused(
        [Values(Override, "compose.override.yaml", "docker-compose.override.yml")] string name, [Values("shop", "--dry-run shop")] string arguments)
    {
        _project.Files.Remove(Override, out var content);
        _project.Files[name] = content!;
        var outcome = await _project.TryDeployAsync(Compose, arguments: arguments);
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Usage), outcome.Error);
        Assert.That(outcome.Error, Does.Contain($"add -c compose.yaml -c {name}").And.Not.Contain("warning"));
        Assert.That(_project.Rig.Host.State.Services, Is.Empty);
    }

    [TestCase(Both, "", true), TestCase("-c compose.yaml shop", "", false), TestCase("shop", "COMPOSE_FILE=compose.yaml", false)]
    public async Task The_named_files_decide(string arguments, string variables, bool hasPort)
    {
        await _project.DeployAsync(Compose, variables, arguments);
        Assert.That(HasPort, Is.EqualTo(hasPort));
    }

    [Test]
    public async Task A_stack_that_was_deployed_without_the_file_gets_a_warning([Values] bool hasStoredFiles)
    {
        await (hasStoredFiles
            ? _project.DeployAsync(Compose, arguments: "-c compose.yaml shop")
            : _project.Rig.OkAsync("service create -d --no-resolve-image --name shop_web --label com.docker.stack.namespace=shop x"));
        var outcome = await _project.TryDeployAsync(Compose);
        Assert.That((outcome.ExitCode, HasPort), Is.EqualTo((0, false)), outcome.Error);
        Assert.That(outcome.Error, Does.Contain($"{Override}: warning: this file is not read"));
    }

    [Test]
    public async Task A_stack_that_was_deployed_with_the_file_does_not_lose_it()
    {
        await _project.DeployAsync(Compose, arguments: Both);
        Assert.That(((await _project.TryDeployAsync(Compose)).ExitCode, HasPort), Is.EqualTo((ExitCode.Usage, true)));
        await _project.DeployAsync(Compose, arguments: "-c compose.yaml shop");
        await _project.DeployAsync(Compose);
        Assert.That(HasPort, Is.False);
    }
}
