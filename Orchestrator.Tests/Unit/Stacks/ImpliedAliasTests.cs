using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Stacks;

public sealed class ImpliedAliasTests
{
    private const string Deploy = "stack deploy -d --resolve-image never -c - shop";

    [Test]
    public async Task An_existing_service_gets_them()
    {
        await using var cluster = await ManifestCluster.StartAsync();
        await cluster.OkAsync(Deploy, "services: {db: {image: db}}");
        for (var attempt = 0; attempt < 2; attempt++)
        {
            var outcome = await cluster.RunAsync(
                Deploy, "services: {db: {image: db, container_name: pg}, web: {image: web, container_name: www, links: ['db:database']}}");
            Assert.That((AliasesOf("shop_db"), AliasesOf("shop_web")), Is.EqualTo(("db database pg", "web www")));
            Assert.That(outcome.Error, Does.Not.Contain("database, pg"));
        }

        string AliasesOf(string name) => string.Join(' ', cluster.Service(name).Spec.Template.Networks[0].Aliases);
    }
}
