using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Volumes;

public sealed class PlacementRecordTests
{
    private static readonly Mount Folder = new() { Type = MountType.Bind, Source = "/srv/db", Target = "/data" };

    private static readonly Mount BindVolume = Named("data") with
    {
        Volume = new() { Driver = new() { Options = StringMap.Empty.Add("o", "bind").Add("device", "/srv/db/data") } },
    };

    [Test]
    public void A_slot_returns_to_its_node_after_scaling_to_zero_and_removal([Values] bool isVolume)
    {
        var (cluster, mount) = (new VolumeCluster(), isVolume ? BindVolume : Folder);
        var db = cluster.CreateOnA("db", mount);
        cluster.Scale(db, 0);
        Assert.That(cluster.State.TasksOf(db), Is.Empty);
        cluster.Scale(db, 1);
        Assert.That(cluster.NodesOf(db), Is.EqualTo("a"));
        cluster.Remove(db);
        Assert.That(cluster.NodesOf(cluster.Create("db", mount)), Is.EqualTo("a"));
        Assert.That(cluster.Copies, Is.Empty);
    }

    [Test]
    public void Each_replica_returns_to_its_own_node()
    {
        var cluster = new VolumeCluster();
        var db = cluster.Create("db", Folder);
        cluster.Plane.AddService("load", 4, spec => Only(spec, "b"));
        cluster.Scale(db, 3);
        var nodes = cluster.NodesOf(db);
        cluster.Remove(db);
        cluster.Plane.AddService("more", 9, spec => Only(spec, nodes[..1]));
        cluster.Run();
        Assert.That(cluster.NodesOf(cluster.Create("db", Folder, replicas: 3)), Is.EqualTo(nodes));
    }

    [Test]
    public void A_service_that_is_created_again_waits_for_the_resources_of_the_removed_one()
    {
        static ServiceSpec Large(ServiceSpec spec) => spec with
        {
            Template = spec.Template with { Resources = new() { Reservations = new() { MemoryBytes = 3000 * ControlPlane.MiB } } },
        };
        var cluster = new VolumeCluster();
        var db = cluster.CreateOnA("db", Folder, Large);
        cluster.Plane.Apply(Change.Delete(cluster.State.Service(db)!));
        var again = cluster.Create("again", Folder, change: spec => Large(spec) with { Name = "db" });
        Assert.That(cluster.NodesOf(again), Is.EqualTo("a"));
    }

    [Test]
    public void The_record_follows_a_failover([Values] bool returnsFirst)
    {
        var cluster = new VolumeCluster();
        var db = cluster.CreateOnA("db", Folder);
        cluster.Set(NodeState.Down, "a");
        var node = cluster.NodesOf(db);
        cluster.Plane.AddService("busy", 9, spec => Only(spec, node));
        if (returnsFirst)
            cluster.Set(NodeState.Ready, "a");
        cluster.Scale(db, 0);
        cluster.Scale(db, 1);
        Assert.That(cluster.NodesOf(db), Is.EqualTo(node));
    }

    [Test]
    public void The_upgrade_records_where_each_replica_ran()
    {
        var cluster = new VolumeCluster();
        cluster.CreateOnA("db", Folder);
        cluster.Upgrade();
        Assert.That(cluster.State.Placements["db"].Nodes, Is.EqualTo(["a"]));
    }

    [Test]
    public void Only_untracked_writable_mounts_are_recorded()
    {
        var cluster = new VolumeCluster();
        cluster.Plane.AddService("web", 1);
        cluster.Create("reader", Folder with { ReadOnly = true });
        cluster.Create("db", Named("data"));
        Assert.That(cluster.State.Placements, Is.Empty);
    }

    [Test]
    public void The_oldest_records_of_removed_services_are_deleted()
    {
        var cluster = new VolumeCluster();
        cluster.Scale(cluster.Create("stopped", Folder), 0);
        var old = cluster.Create("old", Folder);
        cluster.Remove(cluster.Create("first", Folder));
        cluster.Plane.Apply([.. Enumerable.Range(1, PlacementRecords.MaxRemovedServiceRecords - 1).Select(number =>
            Change.Create(new PlacementRecord { ServiceName = $"job{number}", Meta = ObjectMeta.New(cluster.Plane.Now) }))]);
        cluster.Plane.Advance(TimeSpan.FromDays(1));
        cluster.Remove(old);
        cluster.Create("large", Folder, replicas: PlacementRecords.MaxSlots + 1);

        var rows = cluster.State.Placements;
        Assert.That(rows, Has.Count.EqualTo(PlacementRecords.MaxRemovedServiceRecords + 2));
        Assert.That(rows.Keys.Where(name => !name.StartsWith("job", StringComparison.Ordinal)), Is.EqualTo(["large", "old", "stopped"]));
        Assert.That(rows["large"].Nodes, Has.Length.EqualTo(PlacementRecords.MaxSlots));
    }

    [Test]
    public void A_volume_that_binds_a_directory_waits_for_a_removed_writer_of_that_directory()
    {
        var cluster = new VolumeCluster();
        var old = cluster.Create("old", Folder);
        cluster.Plane.Apply(Change.Delete(cluster.State.Service(old)!));
        var db = cluster.Plane.AddService("db", 1, spec => Mounting(spec, BindVolume));
        cluster.Plane.Settle();
        cluster.Report(cluster.Plane.Wanted(db)[0], TaskState.Ready);
        cluster.Plane.Settle();
        Assert.That(cluster.Plane.Wanted(db)[0].Desired, Is.EqualTo(TaskState.Ready));
        cluster.Run();
        Assert.That(cluster.NodesOf(db), Is.Not.Empty);
    }
}
