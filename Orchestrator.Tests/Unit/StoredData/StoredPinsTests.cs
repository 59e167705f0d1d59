using Orchestrator.Control.Store;
using Orchestrator.Control.StoredData;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Upgrades;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.StoredData;

/// <summary>Host paths beside a manager of version 0.7, and their migration once that is upgraded.</summary>
public sealed class StoredPinsTests
{
    [Test]
    public async Task Paths_stay_bound_in_a_mixed_group_and_through_the_migration([Values] bool migrates)
    {
        await using var shop = await CommandCluster.StartAsync();
        var (cluster, plane) = (shop.Cluster, shop.Cluster.Plane);
        plane.Store.ReadSnapshot(plane.State.Index, RecordSerializer.Serialize(
            SerializedState.Of(plane.State) with { Format = UpgradeGate.OldestWritableFormat }))();
        plane.ChangeLeader();
        shop.ReportPaths(node => new PathReport { OnLocalDisk = true, HasAll = node.Value == "c" });
        string[] services = ["db: volumes: [/srv/db:/data]", "web: volumes: [./site:/site, './conf:/conf:ro']", "logs: volumes: [/var/log:/l]"];
        await shop.DeployAsync(services);
        Assert.That(plane.State.Volumes, Is.Empty);
        Assert.That(plane.State.Revisions.Values.Select(revision => revision.StoredDefaults!.Data), Is.All.Null);
        Assert.That(
            plane.State.Placements.Values.Where(record => record.Pin is not null).Select(record => $"{record.Key} {record.Pin!.NodeId} {record.Pin.IsConfirmed}"),
            Is.EqualTo(["shop_db c True", "shop_web b True"]));

        var tasks = plane.State.Tasks.Keys.ToList();
        if (migrates)
        {
            Assert.That(plane.Propose(FormatMigration.To(Transaction.CurrentFormat, plane.State, new("unused"), plane.Now)).Rejection, Is.Null);
            Assert.That(plane.State.Placements.Values.Select(record => record.Pin), Is.All.Null);
        }
        await shop.DeployAsync(services);
        Assert.That(plane.State.Tasks.Keys, Is.EqualTo(tasks));
        Assert.That(
            PathCopies.All(plane.State).Select(copy => $"{copy.HostPath!.Source} {copy.HostPath.Name} {copy.NodeId} {copy.HostPath.IsWritable}"),
            Is.EquivalentTo(["/srv/db  c True", "/srv/shop/site ./site b True", "/srv/shop/conf ./conf b False"]));

        await shop.SucceedAsync("service update -d --force shop_db");
        cluster.Set(NodeState.Down, "b", "c");
        Assert.That(shop.NodesOf("db", "web", "logs"), Is.EqualTo("a"));
        await shop.SucceedAsync("volume reset --node a ./site");
        Assert.That((shop.NodesOf("db"), shop.NodesOf("web")), Is.EqualTo(("", "a")));
    }
}
