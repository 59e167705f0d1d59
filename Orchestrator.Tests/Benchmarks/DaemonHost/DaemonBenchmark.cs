using System.Globalization;

namespace Orchestrator.Tests.Benchmarks.DaemonHost;

/// <summary>Measures the memory of an idle manager and worker, and the latency of the CLI.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class DaemonBenchmark
{
    private static readonly int Samples = BenchmarkSize.Of(120, smoke: 1);

    /// <summary>Seconds until the memory of the startup has been returned.</summary>
    private static readonly int Settling = BenchmarkSize.Of(30, smoke: 0);
    private static readonly int Runs = BenchmarkSize.Of(20, smoke: 1);

    [Test]
    public async Task Memory_and_node_ls()
    {
        await using var manager = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "manager" });
        await using var worker = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "worker" });
        var address = await manager.InitAsync();
        var token = (string)(await manager.Api.ReadAsync("/swarm"))["JoinTokens"]!["Worker"]!;
        (await worker.SwarmnetAsync("join", "--token", token, address)).Succeeded();
        await Eventually.Get("two ready nodes", () => manager.Api.ReadAsync("/nodes"), nodes =>
            nodes.AsArray().Count(node => (string?)node!["Status"]!["State"] == "ready") == 2);
        var managers = new List<double>();
        var workers = new List<double>();
        using var second = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (managers.Count < Samples && await second.WaitForNextTickAsync())
        {
            managers.Add(Megabytes(manager.Pid));
            workers.Add(Megabytes(worker.Pid));
        }
        // A manager's daemon is manager and worker together; a worker's has the agent alone.
        Figures.Report("daemon.rss_startup_mb", managers.Max(), "MB");
        Figures.Report("daemon.rss_mb", managers.Skip(Settling).Max(), "MB");
        Figures.Report("daemon.rss_worker_mb", workers.Skip(Settling).Max(), "MB");
        Figures.Report("daemon.anonymous_mb", Megabytes(manager.Pid, "RssAnon:"), "MB");

        var times = new List<double>();
        for (var run = 0; run < Runs; run++)
        {
            var result = await manager.SwarmnetAsync("node", "ls");
            Assert.That(result.Succeeded().Split('\n'), Has.Length.EqualTo(3));
            times.Add(result.Took.TotalMilliseconds);
        }
        Figures.Report("cli.node_ls_ms", Figures.Median(times), "ms");
    }

    internal static double Megabytes(int pid, string field = "VmRSS:")
    {
        var line = File.ReadLines($"/proc/{pid}/status").Single(line => line.StartsWith(field, StringComparison.Ordinal));
        return double.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture) / 1024;
    }
}
