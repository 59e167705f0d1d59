using Orchestrator.Tests.Support.Compatibility;

namespace Orchestrator.Tests.Unit.Compatibility;

public sealed class RecordingTests
{
    private static readonly ImmutableArray<Scenario> Scenarios = Scripts.Load();

    private static readonly Recording Recorded = Recording.Load();

    [Test]
    public void Every_step_is_recorded()
    {
        var outdated =
            from scenario in Scenarios
            from variant in Recorded.OutdatedVariants(scenario)
            select $"{scenario.Name} {variant}";
        Assert.That(outdated, Is.Empty, "record them: REWRITE=1 scripts/test.sh --all CompatibilityTests");
    }

    /// <summary>A recorded timeout comes from an overloaded machine, or from a step that waits for nothing.</summary>
    [Test]
    public void No_recorded_step_has_timed_out()
    {
        const int timeoutExitCode = 124;
        var failed =
            from scenario in Scenarios
            from variant in scenario.Variants.Except(Recorded.OutdatedVariants(scenario))
            from step in scenario.Steps
            let exitCode = Recorded.Find(scenario, variant)![step.Key].ExitCode
            where exitCode == timeoutExitCode || (step.Kind == StepKind.Until && exitCode != 0)
            select $"{scenario.Name} {variant}: {step.Key}";
        Assert.That(failed, Is.Empty);
    }

    [Test]
    public void Every_allowed_difference_names_a_client_and_a_step()
    {
        var unknown = AllowedDifference.Load().Where(entry => entry.Client is not ("new" or "old")
            || !Scenarios.Any(scenario => scenario.Steps.Any(step => step.Key == entry.Step)
                && scenario.Variants.Any(variant => entry.Covers(entry.Client, scenario.Name, variant))));
        Assert.That(unknown, Is.Empty);
    }
}
