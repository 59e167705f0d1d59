using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Stacks;

public sealed class ImpliedAliasTests
{
    private const string Deploy = "stack deploy -d --resolve-image never -c - shop";

    [TestCase(Formats.DataSafety - 1, "db")]
    [TestCase(Formats.DataSafety, "db database pg")]
    public async Task An_existing_service_gets_them_once_no_manager_replaces_its_tasks_for_that(int level, string aliases)
    {
        await using var cluster = new ManifestCluster(await (await ApiHost.StartAsync()).AsManagerAsync(isOlder: true));
        await cluster.Host.Proposer.ProposeAsync(new Transaction { Format = level }, CancellationToken.None);
        await cluster.OkAsync(Deploy, "services: {db: {image: db}}");
        for (var attempt = 0; attempt < 2; attempt++)
        {
            var outcome = await cluster.RunAsync(
                Deploy, "services: {db: {image: db, container_name: pg}, web: {image: web, container_name: www, links: ['db:database']}}");
            Assert.That((AliasesOf("shop_db"), AliasesOf("shop_web")), Is.EqualTo((aliases, "web www")));
            Assert.That(outcome.Error.Contains("database, pg", StringComparison.Ordinal), Is.EqualTo(level < Formats.DataSafety));
        }

        string AliasesOf(string name) => string.Join(' ', cluster.Service(name).Spec.Template.Networks[0].Aliases);
    }
}
