using Orchestrator.Tests.Unit.Deployments;
using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Stacks;

public sealed class EmptiedStackTests
{
    /// <summary>The same remains after a <c>stack rm</c> by a user who may not remove secrets.</summary>
    [Test]
    public async Task A_default_rollback_skips_the_time_in_which_the_services_were_removed()
    {
        await using var cluster = await ManifestCluster.StartAsync();
        await DeployAsync("app:1");
        await cluster.OkAsync("service rm shop_web");
        await cluster.Host.CompleteDeploymentsAsync();
        await DeployAsync("app:2");

        await cluster.OkAsync("stack rollback -d shop");

        Assert.That(cluster.State.Services.Values.Select(service => service.Spec.Template.Container.Image), Is.EqualTo(["app:1"]));

        async Task DeployAsync(string image)
        {
            await cluster.OkAsync(
                "stack deploy -d --resolve-image never -c - shop",
                $$"""{services: {web: {image: "{{image}}", secrets: [key]} }, secrets: {key: {content: x} } }""");
            await cluster.Host.CompleteDeploymentsAsync();
        }
    }
}
