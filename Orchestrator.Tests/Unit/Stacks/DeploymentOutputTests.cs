using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Stacks;

public sealed class DeploymentOutputTests
{
    private const string Deploy = "stack deploy --resolve-image never -c - shop";

    [Test]
    public async Task The_commands_in_a_refusal_select_the_same_namespace()
    {
        await using var cluster = await ManifestCluster.StartAsync();
        await cluster.Host.CreateNamespaceAsync("blue");
        var error = await cluster.RefusedAsync(
            ExitCode.NotFound, $"-n blue {Deploy}", "{services: {web: {image: web, secrets: [key]}}, secrets: {key: {external: true}}}");
        Assert.That(error, Does.Contain("--namespace blue secret create key FILE"));
    }

    [TestCase(Deploy)]
    [TestCase("rollout status deployment/shop_web")]
    public async Task A_wait_reports_an_update_that_was_not_verified(string command)
    {
        const string Idle = "services: {web: {image: web, deploy: {replicas: 0}}}";
        await using var cluster = await ManifestCluster.StartAsync();
        await cluster.OkAsync($"{Deploy} -d", Idle);
        await cluster.Host.ApplyAsync(Change.Update(cluster.Service("shop_web") with
        {
            UpdateStatus = new() { State = UpdateState.Completed, Message = "update completed, but was not verified: no quota" },
        }));
        var outcome = await cluster.RunAsync(command, Idle);
        Assert.That(outcome.Out + outcome.Error, Does.Contain("not verified"));
    }
}
