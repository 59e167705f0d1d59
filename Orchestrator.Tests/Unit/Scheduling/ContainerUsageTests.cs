using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Scheduling;

public sealed class ContainerUsageTests
{
    [Test]
    public void Standalone_containers_go_to_the_coolest_node_and_count_before_they_are_sampled()
    {
        var plane = new ControlPlane();
        var usage = UsageReports.Exact(plane.Now,
        [
            (plane.AddNode("a").Id, new UsageReport { Host = new(0, 400 * ControlPlane.MiB, 0, 0) }),
            (plane.AddNode("b").Id, new UsageReport { Host = UsageRates.Zero }),
        ]);
        var spec = new ServiceSpec
        {
            Name = "",
            Labels = StringMap.Empty.Add("swarmnet.strategy", "usage"),
            Template = new TaskTemplate { Container = new ContainerSpec { Image = "app" } },
        };
        var nodes = "";
        for (var at = 0; at < 6; at++)
        {
            var node = ContainerPlacement.Choose(plane.State, spec, _ => null, null, $"c{at}", usage).Node!.Id;
            plane.Apply(Change.Create(new StandaloneContainer { Id = $"c{at}", Meta = ObjectMeta.New(plane.Now), NodeId = node, IsActive = true }));
            nodes += node.Value;
        }
        Assert.That(nodes, Is.EqualTo("bbbaba"));
    }
}
