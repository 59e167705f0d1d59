using System.Globalization;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Runs the seeds of a simulation. <c>SEED=n</c> selects one, and <c>SEEDS=count</c> adds the following ones.</summary>
internal static class SeedRuns
{
    /// <summary>Null without <c>SEED</c>.</summary>
    public static IEnumerable<int>? Selected => NumberIn("SEED") is { } first ? Enumerable.Range(first, NumberIn("SEEDS") ?? 1) : null;

    /// <summary>Fails with the events of the first failing seed.</summary>
    public static void AssertPass(IEnumerable<int> seeds, Func<int, string?> failureOf)
    {
        foreach (var seed in seeds)
            if (failureOf(seed) is { } failure)
                Assert.Fail(failure);
    }

    private static int? NumberIn(string variable) => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
        ? int.Parse(text, CultureInfo.InvariantCulture)
        : null;
}
