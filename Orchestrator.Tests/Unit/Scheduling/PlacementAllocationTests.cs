using Orchestrator.Tests.Support.Scheduling;

namespace Orchestrator.Tests.Unit.Scheduling;

/// <summary>Allocation follows the scheduler's speed and memory, and does not depend on the machine's load.</summary>
public sealed class PlacementAllocationTests
{
    private const int Tasks = 5000;

    [Test]
    public void Deciding_and_applying_a_placement_allocates_a_bounded_number_of_bytes()
    {
        new SchedulerContent(nodes: 1, tasks: 1, SchedulerContent.Plain).PlaceAll(); // runs the static constructors
        var content = new SchedulerContent(nodes: 100, Tasks, SchedulerContent.Plain);

        var before = GC.GetAllocatedBytesForCurrentThread();
        content.PlaceAll();

        Assert.That((GC.GetAllocatedBytesForCurrentThread() - before) / Tasks, Is.LessThan(2400));
    }
}
