using System.Reflection;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>The compiler rejects any other way to stop a task than a StopPermit. These tests keep that error in force.</summary>
[Category("Slow")]
public sealed class TaskStopTests
{
    private const string Error = "STOP001";

    [TestCase(nameof(ServiceTask.Desired))]
    [TestCase(nameof(ServiceTask.Eviction))]
    [TestCase(nameof(ServiceTask.Suspension))]
    public void Setting_the_property_is_a_compile_error(string property) => Assert.That(
        typeof(ServiceTask).GetProperty(property)!.SetMethod!.GetCustomAttribute<ObsoleteAttribute>()?.DiagnosticId, Is.EqualTo(Error));

    [Test]
    public void Only_the_permit_and_the_deserializer_suppress_the_error() => Assert.That(
        SourceTree.Product.Where(file => file.Text.Contains($"disable {Error}", StringComparison.Ordinal))
            .Select(file => Path.GetFileNameWithoutExtension(file.Path)).Except(["RecordFormatter"]),
        Is.EqualTo(["StopPermit"]));
}
