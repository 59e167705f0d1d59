using System.Globalization;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>
/// Overlapping deployments, rollbacks and direct updates of one stack, with changes of leader. <c>SEED=n</c> runs one
/// seed, and <c>SEEDS=count</c> adds the following ones.
/// </summary>
public sealed class DeploymentSimulationTests
{
    private static readonly string[] Effects =
    [
        "Succeeded", "Failed", "Superseded", "external Succeeded", "pruned", "waited for a migration", "rolled back",
        "route moved", "old port kept", "rule held",
    ];

    [Test]
    public void Every_guarantee_holds_after_every_event()
    {
        if (NumberIn("SEED") is { } first)
            Run(first, NumberIn("SEEDS") ?? 1);
        else
            Assert.That(Effects, Is.SubsetOf(Run(1, TestScale.Choose(sample: 12, all: 20, longRun: 400))), "effects of the seeds");
    }

    private static int? NumberIn(string variable) => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
        ? int.Parse(text, CultureInfo.InvariantCulture)
        : null;

    private static HashSet<string> Run(int first, int count)
    {
        var effects = new HashSet<string>();
        var failures = Enumerable.Range(first, count)
            .Select(seed => ClusterSimulation.Failure(seed, cluster => SetUp(cluster, effects), hosts: 3)).OfType<string>().ToList();
        foreach (var failure in failures)
            TestContext.Out.WriteLine(failure[..failure.IndexOf('\n', StringComparison.Ordinal)]);
        if (failures.Count > 0)
            Assert.Fail($"{failures.Count} seeds failed. The first is {failures[0]}");
        return effects;
    }

    private static void SetUp(SimulatedCluster cluster, ICollection<string> effects)
    {
        (cluster.HasGateway, cluster.HasDefaultFaults) = (true, false);
        cluster.TimeUntilHealing = TimeSpan.FromMinutes(10);
        cluster.Workload = new Pipelines(cluster);
        cluster.MoreControllers.AddRange([() => new NetworkController(), () => new DeploymentController()]);
        var outcomes = new OutcomeChecker(cluster, effects);
        cluster.ProposalObservers.Add(outcomes.Proposed);
        cluster.Observers.AddRange([outcomes.Committed, new TrafficChecker(effects).Committed]);
    }
}
