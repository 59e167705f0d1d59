namespace Orchestrator.Tests.Integration.Scheduling;

/// <summary>Two daemons on one machine measure the same host, so a low weight makes one of them the hot node.</summary>
[Category("Long")]
internal sealed class UsagePlacementDaemonTests
{
    [Test]
    public async Task A_busy_task_is_measured_and_moved_off_a_hot_node()
    {
        await using var manager = await DaemonProcess.StartAsync(new() { Hostname = "host1" });
        await using var worker = await DaemonProcess.StartAsync(new() { Hostname = "host2" });
        await manager.InitAsync();
        async Task<string> RunAsync(params string[] arguments) => (await manager.SwarmnetAsync(arguments)).Succeeded();
        await RunAsync("update", "--strategy", "usage", "--usage-weights", "memory=0,network=0", "--down-after", "1m");
        await manager.Api.CreateAsync(ServiceSpecs.Script("busy", "while :; do :; done"));
        var first = (await manager.Api.WaitRunningAsync("busy", 1))[0];
        var address = (string)(await manager.Api.ReadAsync("/info"))["Swarm"]!["RemoteManagers"]![0]!["Addr"]!;
        (await worker.SwarmnetAsync("join", "--token", await RunAsync("join-token", "-q", "worker"), address)).Succeeded();
        await RunAsync("node", "update", "--label-add", "swarmnet.weight=0.01", "host1");

        await Eventually.Get("samples of the task and of both nodes", () => manager.Api.ReadAsync("/swarmnet/v1/explain/services/busy"),
            told => (double?)told["Next"]!["TaskUsage"]?["Cpus"] > 0.02
                && told["Next"]!["Best"]!.AsArray().Count(node => !(bool)node!["Score"]!["Load"]!["Estimated"]!) == 2,
            TimeSpan.FromMinutes(1));
        TestContext.Out.WriteLine(await RunAsync("explain", "service", "busy"));
        TestContext.Out.WriteLine(await Eventually.Get("a move, once the task has run for a minute", () => RunAsync("rebalance"),
            table => table.Contains("the load of host1", StringComparison.Ordinal), TimeSpan.FromMinutes(3)));
        await Eventually.Get("the task on the other node", () => manager.Api.RunningAsync("busy"),
            tasks => tasks is [var task] && task.NodeId != first.NodeId);
    }
}
