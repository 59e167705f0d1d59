using System.Text;
using Orchestrator.Client.Stacks;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Stacks;

public sealed class SingleHostHabitsTests
{
    private const string Pinned = "deploy: {placement: {constraints: [node.hostname==a]}}";

    [TestCase("a: {image: a, network_mode: host}, b: {image: b, ports: ['127.0.0.1:80:80']}", "only on the same node", true)]
    [TestCase($"a: {{image: a, network_mode: host, {Pinned}}}, b: {{image: b, ports: ['127.0.0.1:80:80'], {Pinned}}}", "only on the same node", false)]
    [TestCase("a: {image: a, environment: [NETWORK=shop_default], volumes: ['/var/run/docker.sock:/var/run/docker.sock']}", "attachable: true", true)]
    [TestCase("a: {image: a, volumes: ['/var/run/docker.sock:/var/run/docker.sock']}", "attachable: true", false)]
    [TestCase("a: {image: a, environment: [NETWORK=shop_default], volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}", "attachable: true", false)]
    public void A_file_that_needs_one_host_gets_a_warning(string services, string warning, bool isExpected)
    {
        var plan = StackPlanner.Plan(new ComposeInput
        {
            Name = "shop", Files = ["c.yml"], Folder = "/p", Home = "/", Variable = _ => null,
            ReadFile = path => path == "/p/c.yml" ? Encoding.UTF8.GetBytes($"services: {{{services}}}") : null,
        });
        Assert.That(plan.Warnings.Any(one => one.Text.Contains(warning, StringComparison.Ordinal)), Is.EqualTo(isExpected));
    }

    [Test]
    public async Task Only_a_deployment_that_replaces_an_anonymous_volume_warns_about_it()
    {
        await using var shop = await CommandCluster.StartAsync();
        await shop.DeployAsync("db: volumes: [/data]");
        Assert.That(await shop.DeployAsync("db: volumes: [/data]"), Does.Not.Contain("loses its volume"));
        Assert.That(await shop.DeployAsync("db: volumes: [/data], user: ann"), Does.Contain("shop_db loses its volume at /data"));
    }
}
