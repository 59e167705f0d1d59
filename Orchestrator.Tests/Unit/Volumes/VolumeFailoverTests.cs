using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Volumes;
using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Volumes;

public sealed class VolumeFailoverTests
{
    private VolumeCluster _cluster = null!;

    [SetUp]
    public void Begin() => _cluster = new();

    [Test]
    public void An_upgraded_cluster_adopts_volumes_and_fails_over_with_a_warning()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        _cluster.Upgrade();
        _cluster.Update(db);
        Assert.That(_cluster.Copies, Is.EqualTo(["data a"]));
        Assert.That(VolumeDiagnosis.Of(_cluster.State).First().Fix, Is.EqualTo("swarmnet update --volume-failover=false"));
        _cluster.Set(NodeState.Down, "a", "b");
        Assert.That(_cluster.Copies, Is.EqualTo(["data a stale", "data c"]));
        Assert.That(_cluster.State.Events.ToSerialized().Events.Single(one => one.Action == "warning").Attributes["message"], Does.Contain("to node c"));
        _cluster.Set(NodeState.Ready, "a", "b");
        _cluster.Update(db);
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("c"));
    }

    [Test]
    public void One_setting_ends_the_failover_of_an_upgraded_cluster()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        _cluster.Upgrade();
        _cluster.Plane.ChangeCluster(cluster => cluster with
        {
            Spec = cluster.Spec with { Labels = cluster.Spec.Labels.SetItem(ServiceOptions.VolumeFailover.Label, "false") },
        });
        _cluster.Set(NodeState.Down, "a");
        Assert.That(_cluster.NodesOf(db), Is.Empty);
    }

    [Test]
    public void Adoption_takes_the_newest_copy_and_lists_older_ones_as_stale()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        _cluster.Upgrade(); // enables the failover
        _cluster.Set(Availability.Drain, "b", "a");
        _cluster.Upgrade();
        Assert.That(_cluster.State.Volumes.Values.Select(copy => copy.StoredGeneration), Is.All.Zero);
        Assert.That(_cluster.Copies, Is.EqualTo(["data a stale", "data c"]));
        Assert.That(_cluster.AssignmentOf(_cluster.Plane.Running(db)[0]).RequiredVolumes.Single().EngineName, Is.EqualTo("data"));
    }

    [Test]
    public void Services_that_use_one_name_on_different_nodes_keep_their_copies()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        _cluster.ForgetVolumes();
        var other = _cluster.Create("other", Named("data"), change: spec => Only(spec, "b"));
        _cluster.Upgrade();
        _cluster.Update(db);
        _cluster.Update(other, spec => Only(spec, null));
        Assert.That(_cluster.NodesOf(db) + _cluster.NodesOf(other), Is.EqualTo("ab"));
    }

    [Test]
    public void A_failover_that_is_cancelled_by_the_returning_node_keeps_the_binding()
    {
        var db = _cluster.CreateOnA("db", Named("data"), OptedOut);
        _cluster.Plane.SetNodeState("a", NodeState.Down);
        _cluster.Plane.Settle();
        Assert.That(_cluster.Copies, Has.Length.EqualTo(2));
        _cluster.Set(NodeState.Ready, "a");
        _cluster.Update(db);
        Assert.That(_cluster.NodesOf(db), Is.EqualTo("a"));
    }

    [Test]
    public void A_service_that_opts_out_does_not_take_the_binding_from_another_one()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        var exporter = _cluster.Create("exporter", Named("data"), change: OptedOut);
        Assert.That(_cluster.NodesOf(exporter), Is.EqualTo("a"));
        _cluster.Set(NodeState.Down, "a", "b");
        Assert.That((_cluster.NodesOf(exporter), _cluster.NodesOf(db)), Is.EqualTo(("c", "")));
    }

    [Test]
    public void A_cache_spreads_when_it_is_scaled_up()
    {
        var cache = _cluster.CreateOnA("cache", Named("data"), OptedOut);
        _cluster.Scale(cache, 3);
        Assert.That(_cluster.NodesOf(cache), Is.EquivalentTo("abc"));
        Assert.That(_cluster.AssignmentOf(_cluster.Plane.Running(cache)[0]).RequiredVolumes, Is.Empty);
    }
}
