using Orchestrator.Control.Backups;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Manager.Sessions.Volumes;
using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Volumes;

public sealed class VolumeCommandTests
{
    private VolumeCluster _cluster = null!;

    [SetUp]
    public void Begin() => _cluster = new();

    [Test]
    public void A_volume_in_use_is_neither_removed_nor_reset()
    {
        _cluster.CreateOnA("db", Named("data"));
        Assert.Throws<StorageException>(() => _cluster.Write("data", writes => writes.Remove(null, onlyStale: false)));
        Assert.That(Assert.Throws<StorageException>(() => _cluster.Write("data", writes => writes.Reset()))!.Message, Does.Contain("in use by task db.1"));
    }

    [Test]
    public void After_a_reset_the_returning_node_has_a_stale_copy()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        _cluster.Set(NodeState.Down, "a", "b");
        _cluster.Write("data", writes => writes.Reset());
        _cluster.Set(NodeState.Ready, "a");
        _cluster.Set(NodeState.Down, "c");
        Assert.That(_cluster.NodesOf(db), Is.Empty);
        Assert.That(_cluster.Copies, Is.EqualTo(["data a stale", "data c"]));
        _cluster.Write("data", writes => writes.ResetTo(_cluster.State.Nodes["a"]));
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("a"));
        Assert.That(_cluster.Copies, Is.EqualTo(["data a", "data c stale"]));
    }

    [Test]
    public void A_reset_gives_an_empty_volume_on_the_same_node_too()
    {
        var db = _cluster.Create("db", Named("data"), change: spec => Only(spec, "a"));
        _cluster.Set(NodeState.Down, "a");
        _cluster.Write("data", writes => writes.Reset());
        _cluster.Set(NodeState.Ready, "a");
        Assert.That(_cluster.AssignmentOf(_cluster.Plane.Running(db).Single()).Template.Container.Mounts[0].Source, Does.Match("^data-[0-9a-f]{8}$"));
    }

    [Test]
    public void A_reset_is_refused_if_the_node_of_a_running_task_returns_before_the_commit()
    {
        _cluster.CreateOnA("db", Named("data"));
        _cluster.Set(NodeState.Down, "a");
        Change[] reset = [.. new VolumeWrites(_cluster.State, "data", "request", _cluster.Plane.Now).Reset()];
        _cluster.Plane.SetNodeState("a", NodeState.Ready);
        Assert.That(_cluster.Plane.Propose(Transaction.Of(reset)).Accepted, Is.False);
    }

    [Test]
    public void A_reset_keeps_the_healthy_copies_of_other_replicas()
    {
        var etcd = _cluster.Create("etcd", Named("data"), replicas: 2);
        var nodes = _cluster.NodesOf(etcd);
        _cluster.Set(NodeState.Down, nodes[..1]);
        _cluster.Write("data", writes => writes.Reset());
        Assert.That(_cluster.NodesOf(etcd), Is.EqualTo($"{"abc".Except(nodes).Single()}{nodes[1]}"));
    }

    [TestCase("", 0)]
    [TestCase("container backup uses it", 1)]
    public void A_removal_ends_with_the_result_that_the_node_reports(string error, int left)
    {
        _cluster.Remove(_cluster.CreateOnA("db", Named("data")));
        _cluster.Write("data", writes => writes.Remove(null, onlyStale: false));
        var request = AssignedVolumes.RemovalsOn(_cluster.State, new NodeId("a")).Single();
        _cluster.Report("a", inventory => inventory with { Removals = [new() { RemovalId = request.Id, Error = error }] });
        _cluster.Run();
        Assert.That(_cluster.State.Volumes.Values.Count(volume => volume.IsBound), Is.EqualTo(left));
        Assert.That(AssignedVolumes.RemovalsOn(_cluster.State, new NodeId("a")), Is.Empty);
    }

    [Test]
    public void A_removal_and_a_placement_are_not_both_accepted([Values] bool isRemovalFirst)
    {
        _cluster.Remove(_cluster.CreateOnA("db", Named("data")));
        Change[] removal = [.. new VolumeWrites(_cluster.State, "data", "request", _cluster.Plane.Now).Remove(null, onlyStale: false)];
        var db = _cluster.Plane.AddService("db", 1, spec => Mounting(spec, Named("data")));
        _cluster.Plane.Apply([.. ServiceReconciler.Decide(new(_cluster.State, _cluster.Plane.Now, _cluster.Plane.Ids), db).Changes]);
        var placement = new SchedulingController().Decide(new(_cluster.State, _cluster.Plane.Now, _cluster.Plane.Ids), "pending").Parts.Single();
        Assert.That(_cluster.Plane.Propose(isRemovalFirst ? Transaction.Of(removal) : placement).Accepted, Is.True);
        Assert.That(_cluster.Plane.Propose(isRemovalFirst ? placement : Transaction.Of(removal)).Accepted, Is.False);
    }

    [Test]
    public void Changed_options_are_reported_also_after_the_service_was_removed()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        var nfs = new DriverConfig { Options = StringMap.Empty.Add("type", "nfs") };
        var spec = Mounting(_cluster.State.Service(db)!.Spec, Named("data") with { Volume = new() { Driver = nfs } });
        Assert.That(SpecWarnings.Of(_cluster.State.Service(db)!.Spec, _cluster.State), Is.Null);
        _cluster.Remove(db);
        Assert.That(SpecWarnings.Of(spec, _cluster.State)!.Single(), Does.StartWith("volume data keeps its previous driver options on node a"));
        Assert.That(_cluster.NodesOf(_cluster.Create("db", spec.Template.Container.Mounts[0])), Is.EqualTo("a"));
    }

    [Test]
    public void Volumes_are_part_of_backups()
    {
        _cluster.CreateOnA("db", Named("data"));
        Assert.That(SerializedBackup.Of(_cluster.State, _cluster.Plane.Now).Restore().VolumesOn(new NodeId("a")).Single().Slots, Is.EqualTo(["db.1"]));
    }

    [Test]
    public void A_reset_can_be_undone_and_redone_on_one_node()
    {
        var db = _cluster.Create("db", Named("data"), change: spec => Only(spec, "a"));
        string After(Func<VolumeWrites, IEnumerable<Change>> reset)
        {
            _cluster.Scale(db, 0);
            _cluster.Write("data", reset);
            _cluster.Scale(db, 1);
            return _cluster.AssignmentOf(_cluster.Plane.Running(db)[0]).Template.Container.Mounts[0].Source;
        }
        var empty = After(writes => writes.Reset());
        Assert.That(After(writes => writes.ResetTo(_cluster.State.Nodes["a"])), Is.EqualTo("data").And.Not.EqualTo(empty));
        Assert.That(After(writes => writes.ResetTo(_cluster.State.Nodes["a"], empty)), Is.EqualTo(empty));
    }

    [Test]
    public void A_reset_means_the_bound_copy_even_if_a_global_service_has_one_on_a_drained_node()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        _cluster.Remove(_cluster.Create("agent", Named("data"), change: spec => spec with { Mode = new() { Kind = ModeKind.Global } }));
        _cluster.Set(Availability.Drain, "c");
        _cluster.Scale(db, 0);
        _cluster.Write("data", writes => writes.Reset());
        Assert.That(_cluster.Copies, Does.Contain("data a stale"));
    }

    [Test]
    public void A_scheduled_job_holds_its_volume_between_runs()
    {
        _cluster.Remove(_cluster.CreateOnA("db", Named("data")));
        _cluster.Create("report", Named("data"), change: spec => spec with
        {
            Mode = new() { Kind = ModeKind.ReplicatedJob, TotalCompletions = 1 },
            Labels = spec.Labels.Add("swarmnet.schedule", "0 3 * * *"),
        });
        Assert.Throws<StorageException>(() => _cluster.Write("data", writes => writes.Remove(null, onlyStale: false)));
    }

    [Test]
    public void A_copy_that_the_constraints_exclude_is_reported()
    {
        _cluster.AddToEngine("b", "data");
        var before = _cluster.State;
        var db = _cluster.Create("db", Named("data"), change: spec => Only(spec, "a"));
        Assert.That(SpecWarnings.Of(_cluster.State.Service(db)!.Spec, before)!.Single(), Does.StartWith("volume data is on node b"));
        Assert.That(VolumeDiagnosis.Of(_cluster.State).Single().Summary, Is.EqualTo("node b has an unused volume named data"));
    }

    [Test]
    public void A_task_that_waits_for_a_volume_created_by_hand_starts_after_a_reset()
    {
        _cluster.AddToEngine("a", "data");
        _cluster.Set(NodeState.Down, "a", "b");
        var db = _cluster.Create("db", Named("data"));
        Assert.That(_cluster.NodesOf(db), Is.Empty);
        _cluster.Write("data", writes => writes.Reset());
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("c"));
    }

    [Test]
    public void An_anonymous_volume_gets_a_warning()
    {
        var before = _cluster.State;
        var db = _cluster.Create("db", Named("data") with { Source = "" });
        Assert.That(SpecWarnings.Of(_cluster.State.Service(db)!.Spec, before)!.Single(), Does.Contain("of service db has no name"));
    }
}
