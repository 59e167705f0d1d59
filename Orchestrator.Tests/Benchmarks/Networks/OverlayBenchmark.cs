using Orchestrator.Tests.Integration.Networks;
using Orchestrator.Tests.Support.Networks;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Benchmarks.Networks;

/// <summary>One TCP stream between tasks on two hosts, alternately with the previous release and with this one.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class OverlayBenchmark
{
    private static readonly int Rounds = BenchmarkSize.Of(9, smoke: 1);

    [Test]
    public async Task Throughput_against_the_last_release([Values] bool encrypts)
    {
        var wireGuard = encrypts ? WireGuardGo.Require() : "/nonexistent";
        await using var released = await StartAsync(ReleasedVersion.Require(ReleasedVersion.Previous), wireGuard);
        await using var current = await StartAsync(Programs.Swarmnet, wireGuard);
        using var before = await ConnectAsync(released, "released");
        using var after = await ConnectAsync(current, "current");

        for (var round = 0; round < Rounds; round++)
        {
            await before.MeasureAsync();
            await after.MeasureAsync();
        }

        var kind = encrypts ? "encrypted" : "unencrypted";
        Figures.Report($"overlay.{kind}_gbit_per_s", after.Median, "Gbit/s");
        Figures.Report($"overlay.{kind}_to_released", after.Median / before.Median, "");
    }

    private static Task<LabCluster> StartAsync(string program, string wireGuard) => LabCluster.StartAsync(
        ClientKind.Swarmnet, 2, "process", program: program,
        configure: (_, setup) => setup with { Environment = setup.Environment.Add("SWARMNET_WIREGUARD", wireGuard) });

    private static async Task<Iperf> ConnectAsync(LabCluster cluster, string name)
    {
        (await cluster.RunAsync("network", "create", "-d", "overlay", "net")).Succeeded();
        var near = await StartTaskAsync(cluster, 1);
        var far = await StartTaskAsync(cluster, 2);
        return await new Iperf(name, command => cluster.Lab.InTaskAsync(near.Pid, command), far.AddressesOn("net")[0])
            .ReadyAsync(command => cluster.Lab.StartInTask(far.Pid, command));
    }

    private static async Task<TaskReading> StartTaskAsync(LabCluster cluster, int host)
    {
        await cluster.CreateWebAsync($"web{host}", "--network", "net", "--constraint", $"node.hostname==host{host}");
        return (await cluster.Api.WaitRunningAsync($"web{host}", 1))[0];
    }
}
