namespace Orchestrator.Tests.Integration.Volumes;

[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class FirstStartLabTests
{
    [Test]
    public async Task An_import_outlasts_its_health_check_and_the_next_task_has_the_same_host_name()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts: 1);
        (await cluster.RunAsync(
            "service", "create", "-d", "--no-resolve-image", "--name", "shop_db", "--init", "--mount", "src=data,dst=/data",
            "--health-cmd", "test -e /data/done", "--health-interval", "200ms", "--health-retries", "1",
            "busybox:local", "sh", "-c", "hostname >>/data/starts; sleep 999")).Succeeded();
        await Eventually.Get(
            "the start is spared", () => cluster.MustAsync("service ps --no-trunc shop_db"),
            result => result.Output.Contains("preparing its data", StringComparison.Ordinal));

        await cluster.Lab.DockerAsync(1, "exec", (await cluster.ContainersAsync(1)).Single(), "touch", "/data/done");
        await cluster.Api.WaitRunningAsync("shop_db", 1);
        await cluster.MustAsync("service update -q --force --update-monitor 0s shop_db");

        Assert.That((await cluster.MustAsync("exec shop_db cat /data/starts")).Output, Is.EqualTo("shop-db-1\nshop-db-1\n"));
    }
}
