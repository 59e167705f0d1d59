using System.Text.Json;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>Guards against misspelt project properties, which MSBuild silently ignores.</summary>
public sealed class RuntimeSettingsTests
{
    [Test]
    public void The_settings_of_the_projects_reach_the_runtime()
    {
        var path = Path.Combine(AppContext.BaseDirectory, "swarmnet.runtimeconfig.json");
        using var config = JsonDocument.Parse(File.ReadAllText(path));
        var settings = config.RootElement.GetProperty("runtimeOptions").GetProperty("configProperties");
        Assert.That(settings.GetProperty("System.GC.Server").GetBoolean());
        Assert.That(settings.GetProperty("System.GC.DynamicAdaptationMode").GetInt32(), Is.EqualTo(1));
        Assert.That(settings.GetProperty("System.Runtime.TieredPGO").GetBoolean(), Is.False);
        Assert.That(settings.GetProperty("System.Globalization.Invariant").GetBoolean());
    }
}
