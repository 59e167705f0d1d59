using Orchestrator.Control.Nodes;
using Orchestrator.Core.Names;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Nodes;

/// <summary>All tasks run on node a, which is then drained.</summary>
internal sealed class DrainOutageTests
{
    [TestCase(false, "db LocalData, single StopsFirst")]
    [TestCase(true, "db MovesData, single StopsFirst")]
    public void Only_services_that_lose_all_their_tasks_at_once_are_listed(bool movesVolumes, string expected)
    {
        var cluster = new MovingCluster().Cluster;
        cluster.Set(Availability.Pause, "b", "c");
        cluster.Plane.AddService("db", 1, spec => VolumeCluster.Mounting(spec, VolumeCluster.Named("data")));
        cluster.Plane.AddService("web", 1, spec => spec with { Update = new() { Order = UpdateOrder.StartFirst } });
        cluster.Plane.AddService("single", 1, spec => spec with { Update = new() { Order = UpdateOrder.StopFirst } });
        cluster.Plane.AddService("pair", 2, spec => spec with { Update = new() { Order = UpdateOrder.StopFirst, Parallelism = 1 } });
        cluster.Run();
        cluster.Set(Availability.Active, "b", "c");
        var labels = StringMap.Empty.Add(LabelNames.MoveVolumes, movesVolumes ? "true" : "false");
        cluster.Plane.ChangeNode("a", node => node with { Spec = node.Spec with { Availability = Availability.Drain, Labels = labels } });

        var state = cluster.Plane.State;
        var outages = DrainOutages.Of(new(state, cluster.Plane.Now, IdSource.Secure), state.Node(new NodeId("a"))!);
        Assert.That(string.Join(", ", outages.Select(outage => $"{outage.Service.Spec.Name} {outage.Cause}").Order()), Is.EqualTo(expected));
    }
}
