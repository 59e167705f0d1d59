namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>
/// Overlapping deployments of a stack or of single services, promotions, rollbacks, direct updates, rotations, deploy
/// webhooks and restores, with changes of leader. <c>SEED=n</c> runs one seed, and <c>SEEDS=count</c> adds the
/// following ones.
/// </summary>
public sealed class DeploymentSimulationTests
{
    private const int MaxSeeds = 100;

    /// <summary>Enough to reach <see cref="CommandEffects"/> from any seed.</summary>
    private const int ManySeeds = 50;

    private static readonly string[] CommandEffects =
    [
        "single services with the migration", "single services without the migration",
        "single service awaits the migration", "single services keep an orphan", "rollback --to: successful revision",
        "rollback --to: unsuccessful revision", "promotion of builds", "promotion of tags",
        "promotion of single services",
    ];

    private static readonly string[] Effects =
    [
        .. CommandEffects, "rollback --to runs: unsuccessful revision", "promotion runs: image",
        "deployment keeps a manual rule", "rollback keeps a manual rule",
        "Succeeded", "Failed", "Superseded", "external Succeeded", "pruned", "waited for a migration", "rolled back",
        "route moved", "old port kept", "rule held", "reset", "restored to before the last run",
        "restored to after the last run", "deployment runs: image", "deployment runs: settings", "deployment runs: files",
        "deployment runs: failed", "deployment runs: undone", "deployment runs: every release",
        "deployment runs: new image of the site", "deployment skips: unchanged", "deployment skips: older image",
        "rollback skips", "rotation runs: secret", "rotation skips: abandoned", "webhook runs: image",
        "dependent started after its migration",
    ];

    [Test]
    public void Every_guarantee_holds_after_every_event()
    {
        var effects = new List<string>();
        var count = TestScale.Choose(sample: 1, all: 20, longRun: 400);
        Run(SeedRuns.Selected ?? Enumerable.Range(1, count), effects);
        TestContext.Out.WriteLine(string.Join(", ", effects.Order().CountBy(effect => effect)));
        if (SeedRuns.Selected?.Count() >= ManySeeds)
            Assert.That(CommandEffects, Is.SubsetOf(effects), "accepted commands");
        if (SeedRuns.Selected is not null || TestScale.IsSample)
            return;
        // Any change of the product changes what a seed does, so a rare effect may need further seeds.
        for (var next = count + 1; Effects.Except(effects).Any() && next <= MaxSeeds; next++)
            Run([next], effects);
        Assert.That(Effects, Is.SubsetOf(effects), "effects of the seeds");
        Assert.That(
            effects.Count(effect => effect == MigrationModel.OpenAnswer) * 4,
            Is.LessThan(effects.Count(effect => effect == MigrationModel.DefiniteAnswer)), "answers that the model leaves open");
    }

    private static void Run(IEnumerable<int> seeds, List<string> effects) =>
        SeedRuns.AssertPass(seeds, seed => ClusterSimulation.Failure(seed, cluster => SetUp(cluster, effects), DeploymentScenario.Hosts));

    private static void SetUp(SimulatedCluster cluster, ICollection<string> effects)
    {
        var random = cluster.Random;
        var stack = new StackVersion(0)
        {
            IsMigrationJob = random.Next(2) == 0, IsBuilt = random.Next(2) == 0, MountsFiles = random.Next(2) == 0,
            RunsInEveryRelease = random.Next(6) == 0,
        };
        DeploymentScenario.SetUp(cluster, stack, effects).HasStaging = random.Next(3) == 0;
    }
}
