namespace Orchestrator.Tests.Support.Harness;

/// <summary>Selects a benchmark's full size, or the small one of <c>scripts/bench.sh --smoke</c>.</summary>
internal static class BenchmarkSize
{
    /// <summary>The run only checks that the benchmarks work; its results are meaningless.</summary>
    public static bool IsSmoke { get; } = Environment.GetEnvironmentVariable("SWARMNET_BENCH_SMOKE") == "1";

    public static int Of(int full, int smoke) => IsSmoke ? smoke : full;

    /// <summary>The length of a phase: warm-up, load or rest.</summary>
    public static TimeSpan Seconds(int full) => TimeSpan.FromSeconds(IsSmoke ? 0.3 : full);
}
