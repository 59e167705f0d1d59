using FsCheck;

namespace Orchestrator.Tests.Unit;

internal static class SeededProperties
{
    /// <summary>Seed and gamma for FsCheck's attribute. The gamma must be odd.</summary>
    public const string Replay = "1,11400714819323198485";

    /// <summary>Checks the same cases in each run, so that a failure can be repeated.</summary>
    public static void CheckSeeded(this Property property) => property.Check(FsCheck.Config.QuickThrowOnFailure
        .WithMaxTest(TestScale.Choose(sample: 100, all: 300, longRun: 5000)).WithReplay(seed: 1, gamma: 11400714819323198485));
}
