namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>
/// Overlapping operations on services with data, under faults. <c>SEED=n</c> runs one seed, and <c>SEEDS=count</c>
/// adds the following ones. A seed changes with the product, so each finding has a test of its own.
/// </summary>
public sealed class DataSimulationTests
{
    private const int Hosts = 4;
    private const int MaxSeeds = 100;

    private static readonly int Seeds = TestScale.Choose(sample: 2, all: 15, longRun: MaxSeeds);

    [Test]
    public void No_operation_loses_data_or_takes_a_replicated_service_down()
    {
        var effects = Run(SeedRuns.Selected ?? Enumerable.Range(1, Seeds));
        if (SeedRuns.Selected is not null || TestScale.IsSample)
            return;
        var missing = Enum.GetValues<Effect>().Except(effects).ToHashSet();
        // Any change of the product changes what a seed does, so a rare effect may need further seeds.
        for (var next = Seeds + 1; missing.Count > 0 && next <= MaxSeeds; next++)
            missing.ExceptWith(Run([next]));
        Assert.That(missing, Is.Empty, "effects that no seed reached");
    }

    [Test]
    [Category("Slow")]
    public void A_seed_repeats_exactly()
    {
        var first = Run([1]);
        Assert.That(Run([1]), Is.EqualTo(first));
    }

    [Test, Category("Long"), Parallelizable(ParallelScope.All)]
    public void No_seed_of_many_breaks_a_rule([Range(0, 3)] int hundred) =>
        Run(Enumerable.Range((hundred * 100) + 1, 100));

    private static List<Effect> Run(IEnumerable<int> seeds)
    {
        var effects = new List<Effect>();
        SeedRuns.AssertPass(seeds, seed => ClusterSimulation.Failure(seed, cluster => _ = new DataScenario(cluster, effects), Hosts));
        TestContext.Out.WriteLine(string.Join(", ", effects.Order().CountBy(effect => effect)));
        return effects;
    }
}
