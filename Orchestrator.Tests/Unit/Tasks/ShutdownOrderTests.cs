using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Tasks;

internal sealed class ShutdownOrderTests
{
    private static readonly Assignment Database = TaskOf(1, "db"), Writer = TaskOf(2, "writer", "db:healthy");

    [Test]
    public void A_task_stops_after_its_dependents_have_ended()
    {
        var stopping = Writer with { Desired = TaskState.Shutdown };
        Assert.That(ShutdownOrder.Due([Database, Writer], TimeSpan.Zero), Is.EquivalentTo([Writer.TaskId]));
        Assert.That(ShutdownOrder.Due([Database, stopping], TimeSpan.Zero), Is.Empty);
        Assert.That(ShutdownOrder.Due([Database], TimeSpan.Zero), Is.EquivalentTo([Database.TaskId]));
        Assert.That(ShutdownOrder.Due([Database, stopping], ShutdownOrder.MaxWait), Is.EquivalentTo([Database.TaskId]));
    }

    [Test]
    public void A_cycle_or_another_namespace_delays_nothing()
    {
        Assert.That(ShutdownOrder.Due([TaskOf(1, "db", "writer"), Writer], TimeSpan.Zero), Has.Count.EqualTo(2));
        Assert.That(ShutdownOrder.Due([Database, Writer with { Namespace = "team" }], TimeSpan.Zero), Has.Count.EqualTo(2));
    }

    private static Assignment TaskOf(int number, string service, string? dependency = null) => Assignments.Of(number) with
    {
        ServiceName = service,
        ServiceLabels = dependency is null ? StringMap.Empty : StringMap.Empty.Add("swarmnet.depends-on", dependency),
    };
}
