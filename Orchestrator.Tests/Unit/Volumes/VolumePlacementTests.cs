using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Volumes;

public sealed class VolumePlacementTests
{
    private VolumeCluster _cluster = null!;

    [SetUp]
    public void Begin() => _cluster = new();

    [Test]
    public void A_task_follows_its_volume_through_update_crash_scaling_and_removal()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        _cluster.Update(db);
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("a"));
        _cluster.Report(_cluster.Plane.Running(db)[0], TaskState.Failed);
        _cluster.Run();
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("a"));
        _cluster.Scale(db, 0);
        _cluster.Scale(db, 3);
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("aaa"));
        _cluster.Remove(db);
        Assert.That(_cluster.NodesOf(_cluster.Create("renamed", Named("data"))), Is.EqualTo("a"));
        Assert.That(_cluster.Copies, Is.EqualTo(["data a"]));
    }

    [Test]
    public void A_rollback_returns_to_the_volume_of_the_earlier_revision()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        _cluster.Update(db, spec => Only(Mounting(spec, Named("other")), "b"));
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("b"));
        var service = _cluster.State.Service(db)! with { UpdateStatus = new() { From = 1 } };
        _cluster.Plane.Apply([.. Revisions.RollBack(_cluster.State, service, Revisions.RollbackRequested, _cluster.Plane.Now)]);
        _cluster.Run();
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("a"));
        Assert.That(_cluster.Copies, Is.EqualTo(["data a", "other b"]));
    }

    [Test]
    public void A_task_waits_while_the_node_of_its_volume_is_down()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        var task = _cluster.Plane.Running(db)[0];
        _cluster.Set(NodeState.Down, "a");
        Assert.That(_cluster.ReasonOf(db), Does.StartWith("volume data is on node a, which is down").And.EndWith("swarmnet volume reset data"));
        var explanation = new Explainer(_cluster.State, _cluster.Plane.Now).Explain(_cluster.State.Revision(db, 1)!);
        Assert.That(explanation.Reason, Is.EqualTo(_cluster.ReasonOf(db)));
        _cluster.Set(NodeState.Ready, "a");
        Assert.That(_cluster.Plane.Wanted(db).Single().Id, Is.EqualTo(task.Id));
    }

    [Test]
    public void A_task_waits_while_the_node_of_its_volume_is_drained()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        _cluster.Set(Availability.Drain, "a");
        Assert.That(_cluster.NodesOf(db), Is.Empty);
        Assert.That(_cluster.ReasonOf(db), Does.Contain("which is drained: swarmnet node update --availability active a"));
        _cluster.Set(Availability.Active, "a");
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("a"));
    }

    [Test]
    public void A_constraint_that_excludes_the_volume_stops_no_running_task()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        _cluster.Update(db, spec => Only(spec, "b"));
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("a"));
        Assert.That(_cluster.ReasonOf(db), Does.Contain("volume data is on node a").And.Contain("node.id==b"));
    }

    [TestCase("data-{{.Task.Slot}}")]
    [TestCase("data")]
    public void Replicas_are_spread_and_each_returns_to_its_own_data(string source)
    {
        var etcd = _cluster.Create("etcd", Named(source), replicas: 3);
        var nodes = _cluster.NodesOf(etcd);
        Assert.That(nodes, Is.EquivalentTo("abc"));
        _cluster.Plane.AddService("load", 5, spec => Only(spec, nodes[..1]));
        _cluster.Update(etcd);
        Assert.That(_cluster.NodesOf(etcd), Is.EqualTo(nodes));
        _cluster.Set(NodeState.Down, nodes[..1]);
        _cluster.Scale(etcd, 2);
        Assert.That(_cluster.NodesOf(etcd), Is.EqualTo(nodes[1..2]));
        _cluster.Set(NodeState.Ready, nodes[..1]);
        _cluster.Remove(etcd);
        Assert.That(_cluster.NodesOf(_cluster.Create("etcd", Named(source), replicas: 3)), Is.EqualTo(nodes));
    }

    [Test]
    public void A_global_service_gets_a_copy_on_each_node_and_changes_no_binding()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        var backup = _cluster.Create("backup", Named("data"), change: spec => spec with { Mode = new ServiceMode { Kind = ModeKind.Global } });
        Assert.That(_cluster.NodesOf(backup), Is.EquivalentTo("abc"));
        _cluster.Update(db);
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("a"));
    }

    [TestCase("local", "nfs")]
    [TestCase("", "cifs")]
    [TestCase("rclone", "")]
    public void Shared_storage_is_not_bound(string driver, string type)
    {
        var options = StringMap.Empty.Add("type", type);
        var db = _cluster.CreateOnA("db", Named("data") with { Volume = new() { Driver = new() { Name = driver, Options = options } } });
        _cluster.Set(NodeState.Down, "a");
        Assert.That(_cluster.NodesOf(db), Is.AnyOf("b", "c"));
        Assert.That(_cluster.Copies, Is.Empty);
    }

    [Test]
    public void An_external_volume_that_the_engines_report_as_shared_is_not_bound()
    {
        foreach (var node in new[] { "a", "b", "c" })
            _cluster.AddToEngine(node, "data", isLocal: false);
        var db = _cluster.CreateOnA("db", Named("data"));
        _cluster.Set(NodeState.Down, "a");
        Assert.That(_cluster.NodesOf(db), Is.AnyOf("b", "c"));
    }

    [TestCase(MountType.Bind, "/srv/data")]
    [TestCase(MountType.Volume, "data")]
    public void An_update_stays_on_a_node_that_its_old_task_fills(MountType type, string source)
    {
        var db = _cluster.CreateOnA("db", new Mount { Type = type, Source = source, Target = "/data" }, spec => spec with
        {
            Template = spec.Template with { Resources = new() { Reservations = new() { MemoryBytes = 3000 * ControlPlane.MiB } } },
        });
        _cluster.Update(db);
        Assert.That((_cluster.NodesOf(db), _cluster.Plane.Wanted(db).Single().Revision), Is.EqualTo(("a", 2UL)));
    }

    [Test]
    public void A_bind_mount_does_not_make_a_task_wait_for_a_lost_node()
    {
        var db = _cluster.CreateOnA("db", new Mount { Type = MountType.Bind, Source = "/srv/data", Target = "/data" });
        _cluster.Set(NodeState.Down, "a");
        Assert.That(_cluster.NodesOf(db), Is.AnyOf("b", "c"));
    }

    [Test]
    public void A_preempted_task_waits_for_its_volume()
    {
        static ServiceSpec Large(ServiceSpec spec) => spec with
        {
            Template = spec.Template with { Resources = new() { Reservations = new() { MemoryBytes = 3000 * ControlPlane.MiB } } },
        };
        var db = _cluster.CreateOnA("db", Named("data"), Large);
        var urgent = _cluster.Plane.AddService("urgent", 1, spec => Only(Large(spec), "a") with
        {
            Labels = spec.Labels.Add(ServiceOptions.Priority.Label, "10").Add(ServiceOptions.Preempt.Label, "true"),
        });
        _cluster.Run();
        Assert.That((_cluster.NodesOf(urgent), _cluster.NodesOf(db)), Is.EqualTo(("a", "")));
        _cluster.Remove(urgent);
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("a"));
    }

    [Test]
    public void Rebalancing_leaves_a_named_service_with_its_volume()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        Assert.That(RebalanceBlocker.Of(_cluster.State, _cluster.State.Service(db)!, withLocalData: true), Is.Not.Null);
    }

    [Test]
    public void A_first_task_that_is_rejected_leaves_no_binding()
    {
        var db = _cluster.Plane.AddService("db", 1, spec => Only(Mounting(spec, Named("data")), "a"));
        _cluster.Plane.Settle();
        Assert.That(_cluster.Copies, Is.EqualTo(["data a"]));
        _cluster.Report(_cluster.Plane.Wanted(db)[0], TaskState.Rejected);
        _cluster.Update(db, spec => Only(spec, "b"));
        Assert.That(_cluster.Copies, Is.EqualTo(["data b"]));
    }

    [Test]
    public void A_volume_that_was_filled_by_hand_attracts_its_first_task([Values("a", "b", "c")] string node)
    {
        _cluster.AddToEngine(node, "data");
        Assert.That(_cluster.NodesOf(_cluster.Create("db", Named("data"))), Is.EqualTo(node));
    }

    [Test]
    public void The_user_chooses_between_unknown_copies()
    {
        _cluster.AddToEngine("a", "data");
        _cluster.AddToEngine("c", "data");
        var db = _cluster.Create("db", Named("data"));
        Assert.That(_cluster.ReasonOf(db), Does.StartWith("volume data is on nodes a, c: choose"));
        _cluster.Write("data", writes => writes.ResetTo(_cluster.State.Nodes["c"]));
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("c"));
    }

    [Test]
    public void Services_of_a_stack_that_share_volumes_meet_on_one_node([Values("a", "b", "c")] string node)
    {
        ServiceId Add(string name, string? only, params Mount[] mounts)
        {
            var id = _cluster.Plane.AddService(
                name, 1, spec => Only(Mounting(spec, mounts), only) with { Labels = spec.Labels.Add(StackLabels.Namespace, "shop") });
            _cluster.Plane.Settle();
            _cluster.Plane.Advance(TimeSpan.FromSeconds(1));
            return id;
        }
        ServiceId[] services =
            [Add("app", null, Named("files")), Add("backup", null, Named("files"), Named("data")), Add("db", node, Named("data"))];
        _cluster.Run();
        Assert.That(services.Select(_cluster.NodesOf), Is.All.EqualTo(node));
    }

    [Test]
    public void A_task_whose_volumes_are_on_different_nodes_names_both()
    {
        _cluster.Create("db", Named("data"), change: spec => Only(spec, "a"));
        _cluster.Create("app", Named("files"), change: spec => Only(spec, "b"));
        var backup = _cluster.Create("backup", Named("data"), change: spec => Mounting(spec, Named("data"), Named("files")));
        Assert.That(_cluster.ReasonOf(backup), Does.StartWith("volume data is on node a, but volume files is on node b"));
    }

    [Test]
    public void A_host_that_joins_again_gets_its_volumes_back()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        var old = _cluster.State.Nodes["a"];
        _cluster.Plane.Apply(Change.Delete(old));
        _cluster.Run();
        Assert.That(_cluster.ReasonOf(db), Does.Contain("was removed from the cluster"));
        _cluster.Plane.AddNode("d", node => node with { Description = old.Description });
        _cluster.Run();
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("d"));
    }

    [Test]
    public void The_copy_of_a_removed_global_service_is_waited_for()
    {
        _cluster.Remove(
            _cluster.Create("db", Named("data"), change: spec => Only(spec, "c") with { Mode = new() { Kind = ModeKind.Global } }));
        _cluster.Set(Availability.Drain, "c");
        Assert.That(_cluster.ReasonOf(_cluster.Create("db", Named("data"))), Does.StartWith("volume data is on node c"));
    }

    [Test]
    public void An_adopted_volume_of_a_host_that_joins_again_needs_confirmation()
    {
        _cluster.AddToEngine("a", "data");
        var db = _cluster.Create("db", Named("data"));
        _cluster.Plane.AddNode("d", node => node with { Description = _cluster.State.Nodes["a"].Description });
        _cluster.Set(NodeState.Down, "a");
        Assert.That(_cluster.ReasonOf(db), Does.EndWith("swarmnet volume reset --node d data"));
    }

    [Test]
    public void An_update_stops_no_second_member_while_one_waits_for_its_volume()
    {
        var etcd = _cluster.Create("etcd", Named("data-{{.Task.Slot}}"), replicas: 3);
        _cluster.Set(Availability.Drain, "c");
        _cluster.Update(etcd);
        Assert.That(_cluster.Plane.Running(etcd).Select(task => task.Revision), Is.EqualTo([1UL, 1UL]));
        _cluster.Set(Availability.Active, "c");
        Assert.That(_cluster.Plane.Running(etcd).Select(task => task.Revision), Is.EqualTo([2UL, 2UL, 2UL]));
    }

    [Test]
    public void A_service_stays_with_the_volume_of_its_sidecar()
    {
        var vpn = _cluster.CreateOnA("vpn", Named("none"), spec => Mounting(spec));
        var app = _cluster.Create(
            "app", Named("data"), change: spec => spec with { Labels = spec.Labels.Add(ServiceOptions.NetworkFrom.Label, "vpn") });
        _cluster.Update(vpn);
        Assert.That(_cluster.NodesOf(vpn) + _cluster.NodesOf(app), Is.EqualTo("aa"));
    }
}
