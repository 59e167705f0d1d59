namespace Orchestrator.Tests.Integration.Samples;

/// <summary>The sample stack runs as documented, on one host without Docker.</summary>
[Category("Lab")]
internal sealed class ShopSampleTests
{
    [Test]
    public async Task The_shop_answers_works_with_its_secret_and_leaves_nothing()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 1, "process");
        var file = Path.Combine(Programs.RepositoryRoot, "samples", "shop", "compose.yaml");
        var output = (await cluster.RunAsync("stack", "deploy", "-c", file, "shop")).Succeeded();
        Assert.That(output, Does.StartWith("""
            Creating network shop_default
            Creating secret shop_api_key
            Creating config shop_goods
            Creating service shop_cache
            """));
        (await cluster.Lab.ClientAsync("curl", "-sSfm5", $"http://{cluster.Lab.Address(1)}:8080/")).Succeeded();
        await Eventually.Get("what the worker says",
            async () => (await cluster.RunAsync("service", "logs", "--raw", "shop_worker")).Succeeded(),
            text => text.Contains("apples are counted every 5 seconds, with a key of 15 bytes", StringComparison.Ordinal));
        Assert.That((await cluster.RunAsync("stack", "diff", "-c", file, "shop")).ExitCode, Is.Zero);
        Assert.That((await cluster.RunAsync("stack", "rm", "shop")).Succeeded(), Does.EndWith("""
            Removing secret shop_api_key
            Removing config shop_goods
            Removing network shop_default
            """));
        await Eventually.True("the end of every task", () => cluster.Manager.Shims().IsEmpty);
    }
}
