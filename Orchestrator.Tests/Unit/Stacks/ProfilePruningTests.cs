using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Stacks;

public sealed class ProfilePruningTests
{
    [Test]
    public async Task Pruning_keeps_a_service_whose_profile_is_not_enabled()
    {
        const string Files = "services: {web: {image: a, network_mode: host}, debug: {image: a, network_mode: host, profiles: [x]}";
        await using var shop = await CommandCluster.StartAsync();
        await shop.SucceedAsync("stack deploy -d --resolve-image never --profile x shop", Files + ", old: {image: a, network_mode: host}}");

        var warnings = await shop.SucceedAsync("stack deploy -d --resolve-image never --prune shop", Files + "}");

        Assert.That(warnings, Does.Contain("shop_debug is neither updated nor pruned"));
        var diff = await shop.RunAsync("stack diff --resolve-image never --prune shop", Files + "}");
        Assert.That(diff.Out, Does.Not.Contain("shop_debug"));
        Assert.That(shop.Cluster.State.ServiceNamed("shop_debug"), Is.Not.Null);
    }
}
