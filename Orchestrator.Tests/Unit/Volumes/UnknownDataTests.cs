using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>A task waits rather than start on an older or a newly created place for its data.</summary>
public sealed class UnknownDataTests
{
    private readonly Mount _folder = new()
    {
        Type = MountType.Bind, Source = "/mnt/disk/pg", Target = "/data", Bind = new() { CreateMountpoint = true },
    };

    [Test]
    public void A_new_cluster_asks_which_copy_of_a_restored_volume_is_current()
    {
        var cluster = new VolumeCluster();
        cluster.AddToEngine("a", "data");
        cluster.AddToEngine("a", "data-12345678", id: "1234567890");
        var db = cluster.Create("db", VolumeCluster.Named("data"));
        Assert.That(cluster.NodesOf(db), Is.Empty);
        Assert.That(cluster.ReasonOf(db), Does.Contain("volume reset --node a --copy data-12345678 data"));
        cluster.Write("data", writes => writes.ResetTo(cluster.State.Node(new("a"))!, "data-12345678"));
        Assert.That(cluster.AssignmentOf(cluster.Plane.Running(db).Single()).Template.Container.Mounts[0].Source, Is.EqualTo("data-12345678"));
    }

    [Test]
    public void A_copy_whose_only_task_never_got_a_container_is_no_data_until_a_cluster_restore([Values] bool restores)
    {
        var cluster = new VolumeCluster();
        cluster.Remove(cluster.CreateOnA("db", VolumeCluster.Named("data")));
        cluster.Write("data", writes => writes.Reset());
        var db = cluster.Plane.AddService(
            "db", 1, spec => VolumeCluster.Only(VolumeCluster.Mounting(spec, VolumeCluster.Named("data")), "a"));
        cluster.Plane.Settle();
        var unused = cluster.State.Volumes.Values.Single(copy => copy.IsActive);
        cluster.Report(cluster.Plane.Wanted(db)[0], TaskState.Rejected);
        cluster.Remove(db);
        cluster.Plane.Apply(Change.Delete(cluster.State.Volumes.Values.Single()));
        cluster.Report("a", _ => new());
        cluster.AddToEngine("a", unused.EngineName, unused.Id); // the engine has finished the request after all
        if (restores)
            cluster.Plane.Apply([.. BackupScheduler.AfterClusterRestore(cluster.State, cluster.Plane.Now, "restore")]);

        db = cluster.Create("db", VolumeCluster.Named("data"));

        Assert.That(cluster.Plane.Running(db), restores ? Is.Empty : Is.Not.Empty);
        if (restores)
            Assert.That(cluster.ReasonOf(db), Does.Contain($"--copy {unused.EngineName} data"));
    }

    [Test]
    public void A_database_stays_when_its_node_has_less_capacity_and_returns_to_a_full_disk_after_a_drain()
    {
        var cluster = new VolumeCluster();
        var db = cluster.CreateOnA("db", VolumeCluster.Named("data"), spec => spec with
        {
            Template = spec.Template with { Resources = new() { Reservations = new() { MemoryBytes = 4000 * ControlPlane.MiB } } },
        });
        var before = cluster.State.Node(new("a"))!.Description;
        Describe(before with { Resources = before.Resources with { MemoryBytes = 3000 * ControlPlane.MiB } });
        Assert.That(cluster.NodesOf(db), Is.EqualTo("a"));
        Describe(before with { EngineLabels = before.EngineLabels.Add(LabelNames.DiskFull, "no space") });
        cluster.Set(Availability.Drain, "a");
        cluster.Set(Availability.Active, "a");
        Assert.That(cluster.NodesOf(db), Is.EqualTo("a"));

        void Describe(NodeDescription description)
        {
            cluster.Plane.ChangeNode("a", node => node with { Description = description });
            cluster.Set(Availability.Active, "a");
        }
    }

    [Test]
    public void A_bound_folder_is_created_only_for_the_first_task()
    {
        var cluster = new VolumeCluster();
        var pin = new HostPathPin { NodeId = new("a"), Paths = [new() { Source = _folder.Source, IsWritable = true }] };
        cluster.Plane.Apply(Change.Create(new PlacementRecord { ServiceName = "db", Pin = pin }));
        var db = cluster.Create("db", _folder);
        Assert.That(CreatesFolder());
        cluster.Plane.Advance(TimeSpan.FromMinutes(1));
        cluster.Update(db);
        Assert.That(CreatesFolder(), Is.False);

        bool CreatesFolder() => cluster.AssignmentOf(cluster.Plane.Running(db).Single()).Template.Container.Mounts[0].Bind!.CreateMountpoint;
    }
}
