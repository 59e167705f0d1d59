using System.Diagnostics;
using System.Text.Json.Nodes;
using Orchestrator.Tests.Integration.Volumes;

namespace Orchestrator.Tests.Integration.Clustering;

/// <summary>Three managers with default settings, which must tell a busy leader from a lost one.</summary>
[Category("Lab"), Category("Quiet"), Category("Long")]
[NonParallelizable]
internal sealed class SaturationTests
{
    private const int Hosts = 3;

    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(TestScale.Choose(sample: 90, all: 90, longRun: 600));

    [Test]
    public async Task Tasks_that_saturate_cores_and_disks_cause_no_election_and_no_node_is_down()
    {
        await using var cluster = await StartAsync();
        var spinners = $"{4 * Environment.ProcessorCount * Hosts}";
        await CreateAsync(cluster, "cpu", "--replicas", spinners, "busybox:local", "sh", "-c", "while :; do :; done");
        foreach (var (name, flush) in new[] { ("flushing", "conv=fsync"), ("buffering", "") })
            await CreateAsync(cluster, name, "--mode", "global", "--mount", "type=volume,target=/data", "busybox:local",
                "sh", "-c", $"while :; do dd if=/dev/zero of=/data/file bs=1M count=512 {flush} 2>/dev/null; done");

        // A write each second keeps the Raft log on the busy disk.
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        var start = Stopwatch.GetTimestamp();
        var writes = new List<double>();
        while (Stopwatch.GetElapsedTime(start) < Duration && await timer.WaitForNextTickAsync())
        {
            var sent = Stopwatch.GetTimestamp();
            var config = new JsonObject { ["Name"] = $"config{writes.Count}", ["Data"] = "eA==" };
            (await cluster.Daemon(1 + (writes.Count % Hosts)).Api.PostAsync("/configs/create", config)).Succeeded();
            writes.Add(Stopwatch.GetElapsedTime(sent).TotalSeconds);
        }
        await TestContext.Out.WriteLineAsync($"{writes.Count} writes: {writes.Average():0.00} s on average, at most {writes.Max():0.00} s");

        var lines = Enumerable.Range(1, Hosts).SelectMany(host => cluster.Daemon(host).ReadLog().Split('\n')).ToArray();
        Assert.That(lines, Has.One.Contains("is now the leader").And.None.Contains("no longer the leader").And.None.Contains(" is down"));
    }

    [Test]
    public async Task A_leader_that_is_frozen_or_unplugged_is_replaced([Values] bool isFrozen)
    {
        await using var cluster = await StartAsync();
        var start = Stopwatch.GetTimestamp();

        if (isFrozen)
            Programs.Kill(cluster.Manager.Pid, "STOP");
        else
            await cluster.Lab.Cut(1);

        await Eventually.True("another leader", () =>
            (cluster.Daemon(2).ReadLog() + cluster.Daemon(3).ReadLog()).Contains("is now the leader", StringComparison.Ordinal));
        await TestContext.Out.WriteLineAsync($"replaced after {Stopwatch.GetElapsedTime(start).TotalSeconds:0.0} s");
    }

    private static async Task<LabCluster> StartAsync()
    {
        var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, Hosts);
        await cluster.MustAsync("update --dispatcher-heartbeat 1s"); // the default, which lab clusters relax
        await cluster.PromoteAllAsync();
        return cluster;
    }

    private static async Task CreateAsync(LabCluster cluster, string name, params string[] arguments) => (await Programs.RunAsync(
        new ProcessStartInfo(cluster.Manager.Program,
            ["--host", $"unix://{cluster.Manager.Socket}", "service", "create", "--no-resolve-image", "--name", name, .. arguments]),
        TimeSpan.FromMinutes(5))).Succeeded();
}
