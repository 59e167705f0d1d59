using Orchestrator.Tests.Unit.Simulation.Cluster;

namespace Orchestrator.Tests.Unit.Raft.Library;

/// <summary>Whole nodes with DotNext under seeded faults. <c>SEED=n</c> runs one seed, and <c>SEEDS=count</c> adds the
/// following ones.</summary>
[TestFixture(3), TestFixture(5), Category("Slow")]
public sealed class FaultScheduleTests(int size)
{
    [Test]
    public async Task Histories_are_linearizable_and_nothing_acknowledged_is_lost()
    {
        foreach (var seed in SeedRuns.Selected ?? Enumerable.Range(1, TestScale.Choose(sample: 1, all: 2, longRun: 50)))
        {
            await using var schedule = new FaultSchedule(seed, size);
            await TestContext.Out.WriteAsync($"SEED={seed}: ");
            await schedule.RunAsync();
            var history = schedule.History;
            await TestContext.Out.WriteLineAsync($"{history.Writes} writes, {history.Reads} reads, {schedule.InstalledSnapshots} snapshots installed");
            Assert.That(history.Violations, Is.Empty);
            Assert.That(new[] { history.Reads, schedule.InstalledSnapshots }, Is.All.Positive, "reads and installed snapshots");
        }
    }
}
