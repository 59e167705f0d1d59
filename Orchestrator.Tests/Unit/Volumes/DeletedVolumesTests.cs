using Orchestrator.Control.Volumes;
using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Volumes;

internal sealed class DeletedVolumesTests
{
    [TestCase("only copy", true)]
    [TestCase("stale copy", false)]
    [TestCase("same name", false)]
    [TestCase("other node", false)]
    public void A_volume_starts_empty_after_the_deletion_of_its_only_copy(string situation, bool startsEmpty)
    {
        var cluster = new VolumeCluster();
        var db = cluster.CreateOnA("db", Named("data"));
        if (situation == "stale copy")
        {
            cluster.Scale(db, 0);
            cluster.Write("data", writes => writes.Reset());
            cluster.Scale(db, 1);
        }
        cluster.Scale(db, 0);
        var copy = cluster.State.Volumes.Values.Single(copy => copy.IsActive);
        var node = copy.NodeId.Value;
        if (situation == "same name")
            cluster.Report(node, inventory => inventory with { Volumes = [new() { Name = "data", IsLocal = true }] });

        var records = DeletedVolumes.RecordsOn(cluster.State, cluster.State.Nodes[node]).Values.ToHashSet();
        var reporter = situation == "other node" ? new NodeId("other") : copy.NodeId;
        cluster.Plane.Apply([.. DeletedVolumes.RequestRemoval(cluster.State, reporter, records, "request", cluster.Plane.Now)]);
        cluster.Report(node, inventory => inventory with
        {
            Volumes = inventory.Volumes.RemoveAll(found => found.Name == copy.EngineName),
            Removals = [new() { RemovalId = $"request/{copy.Id}" }],
        });
        cluster.Run();
        cluster.Scale(db, 1);
        var current = cluster.State.Volumes.Values.Single(record => record.IsActive);
        Assert.That(current.Id != copy.Id, Is.EqualTo(startsEmpty));
    }
}
