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
        var effects = new HashSet<string>();
        SeedRuns.AssertPass(
            SeedRuns.Selected ?? Enumerable.Range(1, TestScale.Choose(sample: 1, all: 20, longRun: 400)),
            seed => ClusterSimulation.Failure(seed, cluster => SetUp(cluster, effects), hosts: 3));
        if (SeedRuns.Selected is null && !TestScale.IsSample)
            Assert.That(Effects, Is.SubsetOf(effects), "effects of the seeds");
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
