using Orchestrator.Tests.Support.Autoscaling.Forecasting;

namespace Orchestrator.Tests.Benchmarks.Autoscaling;

/// <summary>Replays load in memory. The results depend only on the seeds, not on the machine.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class AutoscaleBenchmark
{
    private const int StartSeconds = 60;
    private static readonly int WarmUpDays = BenchmarkSize.Of(14, smoke: 1);

    /// <summary>The forecaster was tuned on seeds 1 to 3.</summary>
    private static readonly int[] Seeds = [.. Enumerable.Range(101, BenchmarkSize.Of(3, smoke: 1))];

    private static IEnumerable<string> Shapes => [.. LoadShapes.Periodic, LoadShapes.Disturbed, .. LoadShapes.Irregular];

    [TestCaseSource(nameof(Shapes))]
    public void Generated_load(string shape) => Report(shape, Generate(shape), StartSeconds, WarmUpDays);

    [TestCase(15)]
    [TestCase(300)]
    public void Other_start_delay(int seconds) =>
        Report($"daily_ramp_start_{seconds}s", Generate("daily_ramp"), seconds, WarmUpDays);

    [TestCase("worldcup98")]
    [TestCase("nab_elb")]
    public void Public_trace(string name)
    {
        var folder = Environment.GetEnvironmentVariable("SWARMNET_TEST_FILES") ?? "";
        var path = Path.Combine(folder, "traces", $"{name}.csv");
        var isPresent = folder.Length > 0 && File.Exists(path);
        Figures.Report($"autoscale.{name}.trace_found", isPresent ? 1 : 0, "bool");
        if (!isPresent)
        {
            TestContext.Out.WriteLine($"autoscale: skipping a trace: SWARMNET_TEST_FILES has no traces/{name}.csv");
            return;
        }
        var demand = LoadShapes.ReadTrace(path);
        Report(name, [BenchmarkSize.IsSmoke ? demand[..(2 * LoadShapes.TicksPerDay)] : demand], StartSeconds,
            BenchmarkSize.Of(7, smoke: 1));
    }

    private static float[][] Generate(string shape) =>
        [.. Seeds.Select(seed => LoadShapes.Generate(shape, seed, WarmUpDays + BenchmarkSize.Of(7, smoke: 1)))];

    private static void Report(string name, float[][] demands, int startSeconds, int warmUpDays)
    {
        var delay = TimeSpan.FromSeconds(startSeconds);
        var runs = demands.Select(demand => ReplayComparison.Of(demand, delay, warmUpDays)).ToArray();
        var hpa = ReplayResult.Sum(runs.Select(run => run.Hpa));
        var days = demands.Sum(demand => ((double)demand.Length / LoadShapes.TicksPerDay) - warmUpDays);
        Figures.Report($"autoscale.{name}.hpa.under_provisioned", hpa.UnderProvisioned / days, "min/day");
        Compare("reactive", demands.Select(demand =>
            LoadReplay.Run(demand, delay, warmUpDays, new ReplayedAutoscaler(delay, predictsFrom: null).Scale)));
        Compare("predictive", runs.Select(run => run.Predictive));
        Figures.Report($"autoscale.{name}.forecast_in_use", runs.Average(run => run.ShareInUse), "share");

        void Compare(string variant, IEnumerable<ReplayResult> results)
        {
            var (own, figure) = (ReplayResult.Sum(results), $"autoscale.{name}.{variant}");
            Figures.Report($"{figure}.under_provisioned", own.UnderProvisioned / days, "min/day");
            if (hpa.UnderProvisioned > 0)
                Figures.Report($"{figure}.under_provisioned_ratio", own.UnderProvisioned / hpa.UnderProvisioned, "x");
            if (hpa.AboveTarget > 0)
                Figures.Report($"{figure}.above_target_ratio", own.AboveTarget / hpa.AboveTarget, "x");
            Figures.Report($"{figure}.replica_hours_ratio", own.ReplicaHours / hpa.ReplicaHours, "x");
        }
    }
}
