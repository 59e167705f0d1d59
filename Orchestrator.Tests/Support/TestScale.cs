namespace Orchestrator.Tests.Support;

/// <summary>Sizes expensive tests by <c>SWARMNET_TEST_SCALE</c>, which <c>scripts/test.sh</c> sets per tier.</summary>
internal static class TestScale
{
    public static bool IsSample => Choose(sample: 1, all: 0, longRun: 0) == 1;

    public static int Choose(int sample, int all, int longRun) =>
        Environment.GetEnvironmentVariable("SWARMNET_TEST_SCALE") switch
        {
            null or "" or "sample" => sample,
            "all" => all,
            "long" => longRun,
            var other => throw new InvalidOperationException(
                $"SWARMNET_TEST_SCALE is '{other}'; expected sample, all or long"),
        };
}
