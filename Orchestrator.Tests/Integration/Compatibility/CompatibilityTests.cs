using Orchestrator.Tests.Support.Compatibility;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Integration.Compatibility;

/// <summary>Scripts for the previous release keep working. <c>REWRITE=1</c> first records what its recording lacks.</summary>
[Category("Lab"), NonParallelizable]
internal sealed class CompatibilityTests
{
    private static readonly string Transcripts = Path.Combine(Programs.RepositoryRoot, "artifacts", "test-results", "compatibility");

    [Test]
    public async Task Scripts_get_the_results_of_the_previous_release_with_both_clients()
    {
        var released = ReleasedVersion.Require(ReleasedVersion.Previous);
        var scenarios = Scripts.Load();
        var recording = Recording.Load();
        if (Environment.GetEnvironmentVariable("REWRITE") == "1")
            await RecordAsync(recording, scenarios, released);
        Assert.That(scenarios.Where(scenario => recording.OutdatedVariants(scenario).Any()).Select(scenario => scenario.Name),
            Is.Empty, "record these scenarios with REWRITE=1");

        var runs = SelectRuns(scenarios, released);
        var findings = new List<Finding>();
        await ScenarioRun.RunAllAsync(runs, Programs.Swarmnet, Path.Combine(Transcripts, "current"), (run, results) =>
            findings.AddRange(Comparison.Compare(
                ClientOf(run), run.Scenario, run.Variant, recording.Find(run.Scenario, run.Variant)!, results)));

        var allowed = AllowedDifference.Load();
        var breaks = findings.Where(finding => !allowed.Any(entry => entry.Allows(finding)));
        var unused = allowed.Where(entry => !findings.Any(entry.Allows)
            && runs.Any(run => entry.Covers(ClientOf(run), run.Scenario.Name, run.Variant)));
        string[] failures = [.. breaks.Select(finding => $"{finding}"), .. unused.Select(entry => $"allowed, but not found: {entry}")];
        if (failures.Length > 0)
            Assert.Fail($"{string.Join('\n', failures)}\nThe output of all steps is in {Transcripts}.");
    }

    private static string ClientOf(ScenarioRun run) => run.Client == Programs.Swarmnet ? "new" : "old";

    /// <summary>The long scale runs every variant with both clients.</summary>
    private static ScenarioRun[] SelectRuns(ImmutableArray<Scenario> scenarios, string oldClient)
    {
        var isComplete = TestScale.Choose(sample: 0, all: 0, longRun: 1) == 1;
        return
        [
            .. scenarios.SelectMany(scenario => (isComplete ? scenario.Variants : scenario.CiVariants)
                .Select(variant => new ScenarioRun(scenario, variant, Programs.Swarmnet))),
            .. scenarios.SelectMany(scenario => (isComplete ? scenario.Variants : scenario.CiOldClientVariants)
                .Select(variant => new ScenarioRun(scenario, variant, oldClient))),
        ];
    }

    private static async Task RecordAsync(Recording recording, ImmutableArray<Scenario> scenarios, string released)
    {
        ScenarioRun[] runs =
        [
            .. scenarios.SelectMany(scenario => recording.OutdatedVariants(scenario)
                .Select(variant => new ScenarioRun(scenario, variant, released))),
        ];
        recording.Save(scenarios); // drops the scenarios that no longer exist
        await ScenarioRun.RunAllAsync(runs, released, Path.Combine(Transcripts, "released"), (run, results) =>
        {
            recording.Set(run.Scenario, run.Variant, results);
            recording.Save(scenarios); // an interrupted run keeps its results
        });
    }
}
