using System.Diagnostics;
using System.Text.Json.Nodes;
using Orchestrator.Tests.Integration.Volumes;

namespace Orchestrator.Tests.Benchmarks.DaemonHost;

/// <summary>The CPU and memory of small clusters with default settings, beside Swarm mode on fresh engines.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class FootprintBenchmark
{
    private static readonly int Services = BenchmarkSize.Of(30, smoke: 2);
    private static readonly int WarmUpSeconds = BenchmarkSize.Of(70, smoke: 0);

    /// <summary>The period of the engine's forced garbage collection.</summary>
    private static readonly int IdleSeconds = BenchmarkSize.Of(120, smoke: 2);
    private static readonly int Updates = BenchmarkSize.Of(12, smoke: 1);
    private static readonly int SecondsPerUpdate = BenchmarkSize.Of(15, smoke: 1);

    /// <summary>One after the other, because two engines would share the pages of their binaries.</summary>
    [Test]
    public async Task An_idle_host()
    {
        (double Cpu, double Memory) own;
        await using (var cluster = await StartAsync(hosts: 1))
        {
            await DeployAsync(cluster.Api, Services, replicas: 1);
            own = await MeasureIdleAsync("swarmnet", [.. ProcessUsage.SwarmnetOf(cluster.Manager), .. ProcessUsage.EngineOf(cluster.Lab, 1)]);
        }
        await using var lab = await Lab.UpAsync(1);
        await SwarmMode.StartAsync(lab, hosts: 1);
        using var engine = new ApiSocket(lab.Socket(1));
        await DeployAsync(engine, Services, replicas: 1);
        var peer = await MeasureIdleAsync("swarm", ProcessUsage.EngineOf(lab, 1));
        if (peer.Cpu > 0) // the kernel counts in steps of 10 ms, which a smoke run may not reach
            Figures.Report("footprint.idle_cpu_to_swarm", own.Cpu / peer.Cpu, "ratio");
        Figures.Report("footprint.idle_memory_to_swarm", own.Memory / peer.Memory, "ratio");
    }

    [Test]
    public async Task A_leader_during_updates()
    {
        await using var cluster = await StartAsync(hosts: 3);
        await DeployAsync(cluster.Api, services: 1, replicas: 3);
        await MeasureUpdatesAsync("swarmnet", cluster.Api, cluster.Manager.Pid);

        await using var lab = await Lab.UpAsync(3);
        await SwarmMode.StartAsync(lab, hosts: 3);
        using var engine = new ApiSocket(lab.Socket(1));
        await DeployAsync(engine, services: 1, replicas: 3);
        await MeasureUpdatesAsync("swarm", engine, lab.EnginePid(1));
    }

    private static async Task<LabCluster> StartAsync(int hosts)
    {
        var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts);
        await cluster.MustAsync("update --dispatcher-heartbeat 1s"); // the default, which lab clusters relax
        return cluster;
    }

    private static async Task DeployAsync(ApiSocket api, int services, int replicas)
    {
        (await api.PostAsync("/networks/create", new JsonObject { ["Name"] = "net", ["Driver"] = "overlay" })).Succeeded();
        for (var index = 0; index < services; index++)
        {
            var service = ServiceSpecs.Service(
                $"s{index}", replicas, "busybox:local", "sh", "-c", "trap 'exit 0' TERM; sleep 36000 & wait");
            service["TaskTemplate"]!["Networks"] = new JsonArray(new JsonObject { ["Target"] = "net" });
            service["Labels"] = new JsonObject { ["swarmnet.pull"] = "missing" };
            await api.CreateAsync(service);
            await api.WaitRunningAsync($"s{index}", replicas);
        }
    }

    private static async Task<(double Cpu, double Memory)> MeasureIdleAsync(string name, int[] processes)
    {
        await SampleAsync(WarmUpSeconds, () => 0);
        var (start, before) = (Stopwatch.GetTimestamp(), processes.Sum(ProcessUsage.CpuSeconds));
        var memory = Figures.Median(await SampleAsync(IdleSeconds, () => processes.Sum(pid => ProcessUsage.Megabytes(pid, "Pss"))));
        var cpu = 100 * (processes.Sum(ProcessUsage.CpuSeconds) - before) / Stopwatch.GetElapsedTime(start).TotalSeconds;
        Figures.Report($"footprint.{name}.idle_cpu", cpu, "% of a core");
        Figures.Report($"footprint.{name}.idle_mb", memory, "MB");
        Figures.Report($"footprint.{name}.idle_anonymous_mb", processes.Sum(pid => ProcessUsage.Megabytes(pid, "Pss_Anon")), "MB");
        return (cpu, memory);
    }

    private static async Task MeasureUpdatesAsync(string name, ApiSocket api, int leader)
    {
        var sizes = new List<double>();
        for (var update = 1; update <= Updates; update++)
        {
            // The previous update may complete between the read and the write, which makes the version stale.
            (await Eventually.Get(
                "an update of the current version", () => api.UpdateAsync("s0", spec => spec["TaskTemplate"]!["ForceUpdate"] = update),
                answer => !answer.Body.Contains("update out of sequence", StringComparison.Ordinal))).Succeeded();
            sizes.AddRange(await SampleAsync(SecondsPerUpdate, () => ProcessUsage.Megabytes(leader, "Rss")));
        }
        Figures.Report($"footprint.{name}.updating_leader_mb", Figures.Median(sizes), "MB");
        Figures.Report($"footprint.{name}.updating_leader_peak_mb", sizes.Max(), "MB");
    }

    private static async Task<List<double>> SampleAsync(int seconds, Func<double> read)
    {
        var samples = new List<double>();
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (samples.Count < seconds && await timer.WaitForNextTickAsync())
            samples.Add(read());
        return samples;
    }
}
