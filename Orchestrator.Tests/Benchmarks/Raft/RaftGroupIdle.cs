using Orchestrator.Tests.Benchmarks.DaemonHost;

namespace Orchestrator.Tests.Benchmarks.Raft;

/// <summary>The CPU time and memory of three idle managers, beside those of a baseline that run at the same time.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class RaftGroupIdle
{
    /// <summary>Until the memory of the startup has been returned.</summary>
    private static readonly TimeSpan Settling = BenchmarkSize.Seconds(35);

    private static readonly TimeSpan Duration = BenchmarkSize.Seconds(60);

    [Test]
    public async Task Cpu_and_memory()
    {
        await using var ours = new ThreeManagers();
        await using var baseline = new ThreeManagers(ThreeManagers.Baseline);
        ThreeManagers[] groups = ThreeManagers.Baseline is null ? [ours] : [ours, baseline];
        foreach (var group in groups)
            await group.StartAsync();
        await Task.Delay(Settling, TimeProvider.System);
        var before = Array.ConvertAll(groups, CpuSeconds);
        await Task.Delay(Duration, TimeProvider.System);
        var cpu = groups.Select((group, at) => 100 * (CpuSeconds(group) - before[at]) / Duration.TotalSeconds).ToArray();
        var memory = Array.ConvertAll(groups, group => group.All.Average(manager => DaemonBenchmark.Megabytes(manager.Pid)));
        Figures.Report("raft.idle_cpu_percent", cpu[0], "%");
        Figures.Report("raft.idle_rss_mb", memory[0], "MB");
        if (groups.Length == 1)
            return;
        Figures.Report("raft.idle_cpu_vs_baseline.ratio", cpu[0] / cpu[1], "");
        Figures.Report("raft.idle_rss_vs_baseline.ratio", memory[0] / memory[1], "");
    }

    private static double CpuSeconds(ThreeManagers group) => group.All.Average(manager => ProcessUsage.CpuSeconds(manager.Pid));
}
