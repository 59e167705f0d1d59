using Orchestrator.Tests.Support.Compatibility;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Unit.Compatibility;

public sealed class RecordingTests
{
    private static readonly ImmutableArray<Scenario> Scenarios = Scripts.Load();

    [Test]
    public void Every_release_has_recorded_every_step_that_it_can_run()
    {
        var outdated =
            from recording in Release.All.Select(Recording.Load)
            from scenario in Scenarios
            from variant in recording.OutdatedVariants(scenario)
            select $"{recording.Release} {scenario.Name} {variant}";
        Assert.That(outdated, Is.Empty, "record them: REWRITE=1 scripts/test.sh --long CompatibilityTests");
    }

    [Test]
    public void Every_allowed_difference_names_a_recorded_step()
    {
        var recordings = Release.All.ToDictionary(release => $"{release}", Recording.Load);
        recordings[$"{Release.Last}-client"] = recordings[$"{Release.Last}"];
        var unknown = AllowedDifference.Load().Where(entry => entry.Scenario != AllowedDifference.Untested).Where(entry =>
            !Scenarios.Any(scenario => scenario.Variants.Any(variant => entry.Covers(entry.Release, scenario.Name, variant)
                && recordings.GetValueOrDefault(entry.Release)?.Find(scenario, variant)?.ContainsKey(entry.Step) == true)));
        Assert.That(unknown, Is.Empty);
    }

    [TestCase(ReleasedVersion.First)]
    [TestCase(ReleasedVersion.Second, "prune-with-local-network", "docker-prune-with-local-network")]
    [TestCase(ReleasedVersion.Third, "built-image-name", "synced-folder", "volume-rm-force-at-zero",
        "role-that-grants-deployer", "prune-with-local-network", "docker-prune-with-local-network")]
    public void The_scripts_that_version_0_4_broke_are_found(string commit, params string[] broken) =>
        AssertBreaks(Load(commit), Load(ReleasedVersion.Fourth), broken);

    [Test]
    public void The_scripts_that_version_0_5_broke_are_found() => AssertBreaks(
        Load(ReleasedVersion.Fourth), Load(ReleasedVersion.Fifth), "absolute-path", "unhealthy-database-update",
        "local-database-file", "push-after-build", "health-check-by-name", "registry-down", "global-pause");

    private static void AssertBreaks(Recording earlier, Recording later, params string[] broken)
    {
        var allowed = AllowedDifference.Load();
        Finding[] breaks =
        [
            .. from scenario in Scenarios
               from variant in scenario.VariantsOf(earlier.Release.Version)
               from finding in Comparison.Compare(
                   $"{earlier.Release}", scenario, variant, earlier.Find(scenario, variant)!, later.Find(scenario, variant)!)
               where !allowed.Any(entry => entry.Allows(finding))
               select finding,
        ];
        Assert.That(breaks.Select(finding => finding.Scenario).Distinct(), Is.EquivalentTo(broken), string.Join('\n', breaks.AsEnumerable()));
    }

    private static Recording Load(string commit) => Recording.Load(Release.All.Single(release => release.Commit == commit));
}
