using System.Diagnostics;
using Orchestrator.Tests.Support.Scheduling;

namespace Orchestrator.Tests.Benchmarks.Scheduling;

/// <summary>Runs in its own process, because peak memory is one of its results.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class LargestSchedulerBenchmark
{
    [Test]
    public void Hundred_thousand_nodes_with_a_million_tasks()
    {
        // An ordinary collection keeps the setup's 1.5 GB of free regions committed. They count against the heap limit,
        // and the runtime does not use them for large arrays. A daemon releases them when it is idle (IdleMemory).
        var rate = SchedulerBenchmark.Measure(100_000, 1_000_000, SchedulerContent.Plain, GCCollectionMode.Aggressive);
        Figures.Report("scheduler.placements_per_s.100k_nodes_1m_tasks", rate, "1/s");
        using var self = Process.GetCurrentProcess();
        Figures.Report("scheduler.peak_mb.100k_nodes_1m_tasks", self.PeakWorkingSet64 / (double)(1 << 20), "MB");
    }
}
