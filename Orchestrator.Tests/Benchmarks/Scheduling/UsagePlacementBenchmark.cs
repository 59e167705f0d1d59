using Orchestrator.Tests.Support.Scheduling;

namespace Orchestrator.Tests.Benchmarks.Scheduling;

/// <summary>The usage strategy against spread, on the same <see cref="SkewedWorkload"/> in the same run.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class UsagePlacementBenchmark
{
    [OneTimeSetUp]
    public void Warm()
    {
        for (var seed = 0; seed < BenchmarkSize.Of(5, smoke: 0); seed++)
        {
            SkewedWorkload.Run(SchedulingStrategy.Spread, nodes: 200, seconds: 100, seed);
            SkewedWorkload.Run(SchedulingStrategy.Usage, nodes: 200, seconds: 100, seed);
        }
    }

    [Test]
    public void Forty_nodes() => Compare("40_nodes", nodes: 40, tasksPerNode: 20, seconds: 300, seeds: 20);

    [Test]
    public void Two_hundred_nodes() => Compare("200_nodes", nodes: 200, tasksPerNode: 20, seconds: 300, seeds: 10);

    [Test]
    public void Two_hundred_nodes_over_half_an_hour() =>
        Compare("200_nodes_slow", nodes: 200, tasksPerNode: 20, seconds: 1800, seeds: 5);

    [Test]
    public void Thousand_nodes() => Compare("1k_nodes", nodes: 1000, tasksPerNode: 20, seconds: 300, seeds: 3);

    /// <summary>Most tasks are placed before their service has a sample, so this mainly measures speed.</summary>
    [Test]
    public void Thousand_nodes_in_a_burst() => Compare("1k_nodes_burst", nodes: 1000, tasksPerNode: 50, seconds: 25, seeds: 3);

    private static void Compare(string name, int nodes, int tasksPerNode, int seconds, int seeds)
    {
        WorkloadResult Run(SchedulingStrategy strategy, int seed)
        {
            GC.Collect();
            return SkewedWorkload.Run(strategy, BenchmarkSize.Of(nodes, smoke: 5), seconds, seed, tasksPerNode);
        }

        (WorkloadResult Spread, WorkloadResult Usage)[] runs = [.. Enumerable.Range(101, BenchmarkSize.Of(seeds, smoke: 1))
            .Select(seed => (Run(SchedulingStrategy.Spread, seed), Run(SchedulingStrategy.Usage, seed)))];
        double[] reductions = [.. runs.Select(run => 100 * (1 - (run.Usage.HottestPercent / run.Spread.HottestPercent)))];
        var prefix = $"scheduler.usage.{name}";
        Figures.Report($"{prefix}.mean_cpu", runs.Average(run => run.Usage.MeanPercent), "%");
        Figures.Report($"{prefix}.hottest.spread", runs.Average(run => run.Spread.HottestPercent), "%");
        Figures.Report($"{prefix}.hottest.usage", runs.Average(run => run.Usage.HottestPercent), "%");
        Figures.Report($"{prefix}.reduction.mean", reductions.Average(), "%");
        Figures.Report($"{prefix}.reduction.worst_seed", reductions.Min(), "%");
        Figures.Report($"{prefix}.placements_per_s.spread", Figures.Median(runs.Select(run => run.Spread.PerSecond)), "1/s");
        Figures.Report($"{prefix}.placements_per_s.usage", Figures.Median(runs.Select(run => run.Usage.PerSecond)), "1/s");
        Figures.Report($"{prefix}.rate_ratio", Figures.Median(runs.Select(run => run.Usage.PerSecond / run.Spread.PerSecond)), "ratio");
    }
}
