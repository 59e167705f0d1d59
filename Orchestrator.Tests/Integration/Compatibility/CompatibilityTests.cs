using Orchestrator.Tests.Support.Compatibility;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Integration.Compatibility;

/// <summary>Scripts that were written for a release keep working. <c>REWRITE=1</c> first records what the recordings lack.</summary>
[Category("Lab"), NonParallelizable]
internal sealed class CompatibilityTests
{
    private static readonly string Transcripts = Path.Combine(Programs.RepositoryRoot, "artifacts", "test-results", "compatibility");

    [Test]
    public async Task Scripts_get_the_results_of_every_release()
    {
        var scenarios = Scripts.Load();
        var recordings = Release.All.Select(Recording.Load).ToArray();
        foreach (var recording in Environment.GetEnvironmentVariable("REWRITE") == "1" ? recordings : [])
            await RecordAsync(recording, scenarios);

        var runs = SelectRuns(scenarios, ReleasedVersion.Require(Release.Last.Commit));
        var results = new Dictionary<ScenarioRun, OrderedDictionary<string, StepResult>>();
        await ScenarioRun.RunAllAsync(runs, Programs.Swarmnet, Release.Last.Version, Path.Combine(Transcripts, "today"), results.Add);

        var comparisons = (
            from run in runs
            let isOldClient = run.Client != Programs.Swarmnet
            from recording in isOldClient ? recordings[^1..] : recordings
            let recorded = recording.Find(run.Scenario, run.Variant)
            where recorded is not null
            let release = isOldClient ? $"{recording.Release}-client" : $"{recording.Release}"
            select (release, run, findings: Comparison.Compare(release, run.Scenario, run.Variant, recorded, results[run]))).ToArray();
        var findings = comparisons.SelectMany(comparison => comparison.findings).ToArray();
        var allowed = AllowedDifference.Load();
        var breaks = findings.Where(finding => !allowed.Any(entry => entry.Allows(finding)));
        var unused = allowed.Where(entry => !findings.Any(entry.Allows)
            && comparisons.Any(compared => entry.Covers(compared.release, compared.run.Scenario.Name, compared.run.Variant)));
        string[] failures = [.. breaks.Select(finding => $"{finding}"), .. unused.Select(entry => $"allowed, but not found: {entry}")];
        if (failures.Length > 0)
            Assert.Fail($"{string.Join('\n', failures)}\nThe output of all steps is in {Transcripts}.");
    }

    /// <summary>The long scale runs every variant with both clients.</summary>
    private static ScenarioRun[] SelectRuns(ImmutableArray<Scenario> scenarios, string oldClient)
    {
        var isComplete = TestScale.Choose(sample: 0, all: 0, longRun: 1) == 1;
        return
        [
            .. scenarios.SelectMany(scenario => (isComplete ? scenario.Variants : scenario.CiVariants)
                .Select(variant => new ScenarioRun(scenario, variant, Programs.Swarmnet))),
            .. scenarios.SelectMany(scenario => (isComplete ? scenario.VariantsOf(Release.Last.Version) : scenario.CiOldClientVariants)
                .Select(variant => new ScenarioRun(scenario.For(Release.Last.Version), variant, oldClient))),
        ];
    }

    private static async Task RecordAsync(Recording recording, ImmutableArray<Scenario> scenarios)
    {
        var (version, commit) = recording.Release;
        ScenarioRun[] runs =
        [
            .. scenarios.SelectMany(scenario => recording.OutdatedVariants(scenario)
                .Select(variant => new ScenarioRun(scenario.For(version), variant, ReleasedVersion.Require(commit)))),
        ];
        recording.Save(scenarios); // drops the scenarios that no longer exist
        if (runs.Length == 0)
            return;
        await ScenarioRun.RunAllAsync(runs, runs[0].Client, version, Path.Combine(Transcripts, $"{version}"), (run, results) =>
        {
            recording.Set(run.Scenario, run.Variant, results);
            recording.Save(scenarios); // an interrupted run keeps its results
        });
    }
}
