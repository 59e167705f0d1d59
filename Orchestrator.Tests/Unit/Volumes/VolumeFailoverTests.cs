using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Volumes;
using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Volumes;

public sealed class VolumeFailoverTests
{
    private static readonly DateTimeOffset Before03 = new(2026, 12, 25, 0, 0, 0, TimeSpan.Zero), After03 = Before03.AddDays(7);

    private VolumeCluster _cluster = null!;

    [SetUp]
    public void Begin() => _cluster = new();

    [Test]
    public void A_cluster_with_failover_starts_a_task_elsewhere_with_a_warning()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        _cluster.Upgrade();
        EnableFailover();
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
    public void A_cluster_of_version_02_waits_for_its_data_after_the_upgrade()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        var cache = _cluster.CreateOnA("cache", Named("temp"), OptedOut);
        _cluster.Upgrade();
        _cluster.Set(NodeState.Down, "a");
        Assert.That(_cluster.NodesOf(db), Is.Empty);
        Assert.That(_cluster.NodesOf(cache), Is.AnyOf("b", "c"));
    }

    [TestCase(OlderState.OfVersion03, false, false, true), TestCase(OlderState.OfVersion06, true, false, true)]
    [TestCase(OlderState.OfVersion06, false, true, true), TestCase(OlderState.OfVersion06, false, false, false)]
    public void An_upgrade_ends_a_failover_that_an_earlier_one_may_have_enabled(int format, bool hasCutoff, bool isOld, bool waits)
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        var task = _cluster.Plane.Running(db).Single().Id;
        EnableFailover();
        _cluster.Plane.ChangeCluster(cluster => cluster with
        {
            Meta = cluster.Meta with { CreatedAt = isOld ? Before03 : After03 }, HostAccessIgnoredUntil = hasCutoff ? After03 : null,
        });

        Assert.That(_cluster.Plane.Propose(OlderState.MigrationFrom(format, _cluster.State, _cluster.Plane.Now)).Rejection, Is.Null);
        _cluster.Run();

        Assert.That(_cluster.Plane.Running(db).Single().Id, Is.EqualTo(task));
        Assert.That(_cluster.State.Events.ToSerialized().Events.Select(one => one.Attributes.GetValueOrDefault("volume-failover.new")).OfType<string>(),
            Is.EqualTo(waits ? ["true", "false"] : (string[])["true"]));
        _cluster.Set(NodeState.Down, "a");
        Assert.That(_cluster.NodesOf(db), waits ? Is.Empty : Is.AnyOf("b", "c"));
    }

    [Test]
    public void Adoption_takes_the_newest_copy_and_lists_older_ones_as_stale()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        EnableFailover();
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

    private void EnableFailover() => _cluster.Plane.ChangeCluster(cluster => cluster with
    {
        Spec = cluster.Spec with { Labels = cluster.Spec.Labels.SetItem(ServiceOptions.VolumeFailover.Label, "true") },
    });
}
