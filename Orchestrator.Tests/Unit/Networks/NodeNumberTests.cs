using Orchestrator.Control.Networks;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class NodeNumberTests
{
    [Test]
    public void The_lowest_free_number_is_next_and_zero_says_that_none_is_left()
    {
        var plane = new ControlPlane();
        Assert.That(NodeNumbers.Free(plane.State), Is.EqualTo(1));
        for (var number = 1; number <= 3; number++)
            plane.AddNode($"n{number}", node => node with { Number = number });
        Assert.That(NodeNumbers.Free(plane.State), Is.EqualTo(4));
        plane.Apply(Control.Store.Change.Delete(plane.State.Node(new NodeId("n2"))!));
        Assert.That(NodeNumbers.Free(plane.State), Is.EqualTo(2));
        plane.Apply([.. Enumerable.Range(1, Defaults.MaxNodeNumber).Except([1, 3]).Select(number =>
            Control.Store.Change.Create(new Node { Id = new NodeId($"m{number}"), Number = number }))]);
        Assert.That(NodeNumbers.Free(plane.State), Is.Zero);
    }
}
