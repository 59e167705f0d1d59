using Orchestrator.Tests.Integration.Metrics;

namespace Orchestrator.Tests.Integration.Autoscaling;

internal sealed class AutoscaleDaemonTests
{
    [Test]
    public async Task Measured_memory_adds_a_task()
    {
        await using var daemon = await DaemonProcess.StartAsync();
        await daemon.InitAsync();
        (await daemon.SwarmnetAsync(
            ["service", "create", "-d", "--name", "big", "--autoscale", "max=2,memory=1M", "--no-resolve-image", Programs.Swarmnet, "sample", "web", "--port", "0"])).Succeeded();
        await daemon.Api.WaitRunningAsync("big", 2);
        Assert.That((await daemon.SwarmnetAsync("explain", "service", "big")).Succeeded(),
            Does.Contain("scaled from 1 to 2: memory ").And.Contain("limited by the maximum of 2"));
    }

    [Test, Category("Long")]
    public async Task A_real_Prometheus_scales_a_service_and_its_loss_does_not()
    {
        if (!File.Exists(PrometheusServer.Program))
            Assert.Ignore($"needs {PrometheusServer.Program}");
        await using var daemon = await DaemonProcess.StartAsync();
        await daemon.InitAsync();
        using var target = new ClosedPort();
        await using (var prometheus = await PrometheusServer.StartAsync(daemon.Scratch, target.Address))
        {
            await RunAsync("update", "--prometheus-url", prometheus.Url);
            await RunAsync("service", "create", "-d", "--name", "worker", "--autoscale", "max=5,query=10,down-window=10s",
                "--autoscale-query", "count(up{job=\"swarmnet\", instance!=\"\"}) * 30", "--no-resolve-image", "/bin/sleep", "600");
            await daemon.Api.WaitRunningAsync("worker", 3);
            await RunAsync("service", "update", "-d", "--autoscale-query", "sum(", "worker");
            Assert.That(await RunAsync("explain", "service", "worker"), Does.Contain("Prometheus rejected the query: ").And.Contain("parse error"));
        }
        await RunAsync("service", "update", "-d", "--autoscale-query", "vector(0)", "worker");
        await Eventually.Get("the recorded obstacle", () => RunAsync("explain", "service", "worker"),
            text => text.Contains("staying at 3: query (target 10) has no data: the connection to Prometheus failed", StringComparison.Ordinal),
            TimeSpan.FromMinutes(2));

        async Task<string> RunAsync(params string[] arguments) => (await daemon.SwarmnetAsync(arguments)).Succeeded();
    }
}
