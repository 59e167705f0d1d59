namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>
/// Simulates whole clusters with the production code. <c>SEED=n</c> runs a single seed. Bugs that seeds found are kept
/// as patches in <c>Testdata/mutations</c>, because any change to the simulation changes what a seed produces.
/// </summary>
public sealed class ClusterSimulationTests
{
    private static readonly int Seeds = TestScale.Choose(sample: 4, all: 60, longRun: 300);

    [Test]
    public void Every_seed_keeps_the_invariants_and_converges() => Run(SeedRuns.Selected ?? Enumerable.Range(1, Seeds));

    /// <summary>These found a start of a canceled task, stuck updates, overcommitted hosts and a hung disk.</summary>
    [Test]
    [Category("Slow")]
    public void Seeds_that_once_found_cluster_bugs_pass() =>
        Run([2312, 4230, 5209, 7562, 8044, 9063, 10794, 12632, 13347, 14239]);

    [TestCaseSource(nameof(Thousands)), Category("Long"), Parallelizable(ParallelScope.All)]
    public void No_seed_of_many_breaks_a_rule(int thousand) => Run(Enumerable.Range(thousand * 1000, 1000));

    /// <summary>Each takes about five minutes of one core, so they are spread over two parts of a long run.</summary>
    private static IEnumerable<TestCaseData> Thousands() => Enumerable.Range(1, 20)
        .Select(thousand => new TestCaseData(thousand).SetCategory(thousand <= 10 ? "Seeds1" : "Seeds2"));

    private static void Run(IEnumerable<int> seeds) => SeedRuns.AssertPass(seeds, seed => ClusterSimulation.Failure(seed));
}
