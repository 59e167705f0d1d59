using Orchestrator.Tests.Integration.Gateway;

namespace Orchestrator.Tests.Integration.Traffic;

[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class CanaryLabTests
{
    [Test]
    public async Task A_bad_canary_rolls_back_by_itself_and_a_good_one_is_promoted()
    {
        await using var gateway = await GatewayLab.StartAsync();
        var old = await gateway.CreateAsync(
            "shop", GatewayLab.ProcessHost, 1, "--domain", "shop.test", "--domain-tls", "off", "--domain-port", "8080",
            "--ready-tcp", "8080", "--update-monitor", "1s", "--update-canary", "1", "--update-canary-traffic", "25",
            "--update-canary-analysis", "1s", "--update-canary-min-requests", "10");
        await gateway.WaitServedAsync("http://shop.test/");
        await using var load = gateway.Load("shop.test", keepsConnections: true, aSecond: 50);

        var bad = await gateway.Cluster.RunAsync("service", "update", "--no-resolve-image", "--env-add", "STATUS=500", "shop");
        Assert.That(bad.ExitCode, Is.EqualTo(6), bad.All);
        Assert.That(bad.All, Does.Contain("canary analysis: waiting for").And.Contain("canary rolled back: "));
        Assert.That((await gateway.Cluster.Api.WaitRunningAsync("shop", 1)).Single().Id, Is.EqualTo(old.Single().Id));

        var good = await gateway.Cluster.RunAsync("service", "update", "--no-resolve-image", "--env-add", "STATUS=200", "shop");
        Assert.That(good.ExitCode, Is.Zero, good.All);
        Assert.That(good.All, Does.Contain("canary promoted: "));

        Assert.That(await gateway.RunAsync("top", "traffic"), Does.Match(@"\nshop +\(gateway\) +[1-9][0-9.]* +0% "));
        Assert.That((await load.EndAsync()).Failures, Is.Empty, "retries hide the canary's failures");
        Assert.That(await gateway.RunAsync("route", "logs", "shop", "--tail", "all"),
            Does.Contain(" host1 ").And.Contain(" host2 ").And.Contain("GET http://shop.test/ok attempts=2"));
        await Eventually.Get("retries in the worker's metrics",
            async () => (await gateway.Cluster.Daemon(GatewayLab.ProcessHost).Api.GetAsync("/metrics")).Body,
            text => text.Split('\n').Any(line =>
                line.StartsWith("swarmnet_http_retries_total{service=\"shop\"", StringComparison.Ordinal) && !line.EndsWith(" 0", StringComparison.Ordinal)));
    }
}
