using System.Globalization;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>Overlapping operations on services with data, under faults. <c>SEED=n</c> runs one seed.</summary>
public sealed class DataSimulationTests
{
    private const int Hosts = 4;
    private const int MaxSeeds = 100;

    private static readonly int Seeds = TestScale.Choose(sample: 5, all: 15, longRun: MaxSeeds);

    [Test]
    public void No_operation_loses_data_or_takes_a_replicated_service_down()
    {
        if (Environment.GetEnvironmentVariable("SEED") is { Length: > 0 } seed)
        {
            Run([int.Parse(seed, CultureInfo.InvariantCulture)]);
            return;
        }
        var missing = Enum.GetValues<Effect>().Except(Run(Enumerable.Range(1, Seeds))).ToHashSet();
        // Any change of the product changes what a seed does, so a rare effect may need further seeds.
        for (var next = Seeds + 1; missing.Count > 0 && next <= MaxSeeds; next++)
            missing.ExceptWith(Run([next]));
        Assert.That(missing, Is.Empty, "effects that no seed reached");
    }

    /// <summary>
    /// Volumes of one task that were saved or moved apart; and, after a cluster restore, an empty copy that outranked
    /// the data, a second writer, a task that was never reported and a reset that was undone.
    /// </summary>
    [Test]
    public void Seeds_that_found_faults_pass() => Run([21, 28, 53, 54, 64, 162, 212]);

    [Test]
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
        foreach (var seed in seeds)
            if (ClusterSimulation.Failure(seed, cluster => _ = new DataScenario(cluster, effects), Hosts) is { } text)
                Assert.Fail(text);
        TestContext.Out.WriteLine(string.Join(", ", effects.Order().CountBy(effect => effect)));
        return effects;
    }
}
