using NUnit.Framework.Interfaces;

namespace Orchestrator.Tests.Unit;

/// <summary>Skips the category Long when no scale is set, as in an IDE. The scripts select tests by filters.</summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class SkipLongTestsAttribute : TestActionAttribute
{
    public override ActionTargets Targets => ActionTargets.Test;

    public override void BeforeTest(ITest test)
    {
        if (Environment.GetEnvironmentVariable("SWARMNET_TEST_SCALE") is { Length: > 0 })
            return;
        for (var level = test; level is not null; level = level.Parent)
            if (level.RunState != RunState.Explicit && level.Properties.ContainsKey("Category")
                && level.Properties["Category"].Contains("Long"))
                Assert.Ignore("long test: run scripts/test.sh --long, or set SWARMNET_TEST_SCALE");
    }
}
