using Orchestrator.Control.Backups;
using Orchestrator.Control.Safety;
using Orchestrator.Tests.Unit.Volumes;
using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Safety;

public sealed class VolumeInUseTests
{
    private VolumeCluster _cluster = null!;

    [SetUp]
    public void Begin() => _cluster = new();

    [Test]
    public void A_service_at_zero_replicas_keeps_its_volume_until_a_reset()
    {
        _cluster.Scale(_cluster.CreateOnA("db", Named("data")), 0);
        Assert.That(Assert.Throws<StorageException>(() => Remove("data"))!.Message, Does.Contain("in use by service db"));
        _cluster.Write("data", writes => writes.Reset());
        Remove("data");
        Assert.That(_cluster.State.Volumes.Values.Single().RemovalId, Is.Not.Empty);
    }

    [Test]
    public void Force_deletes_the_volume_of_a_service_that_was_scaled_to_zero()
    {
        var db = _cluster.CreateOnA("db", Named("data"));
        Assert.Throws<StorageException>(() => Remove("data", force: true));
        _cluster.Scale(db, 0);
        Remove("data", force: true);
        Assert.That(_cluster.State.Volumes.Values.Single().RemovalId, Is.Not.Empty);
    }

    [TestCase(ModeKind.Replicated, "swarmnet.autoscale", "min=0,max=1")]
    [TestCase(ModeKind.ReplicatedJob, "swarmnet.schedule", "0 0 1 1 *")]
    [TestCase(ModeKind.Replicated, "constrained", "")]
    public void Force_keeps_a_volume_that_another_service_will_start_on(ModeKind mode, string label, string value)
    {
        _cluster.Scale(_cluster.CreateOnA("db", Named("data")), 0);
        _cluster.Create("other", Named("data"), change: spec => spec with
        {
            Mode = new() { Kind = mode, Replicas = label == "constrained" ? 1u : 0 },
            Labels = spec.Labels.Add(label, value),
            Template = spec.Template with { Placement = new() { Constraints = ["node.labels.absent==true"] } },
        });
        Assert.That(Assert.Throws<StorageException>(() => Remove("data", force: true))!.Message, Does.Contain("other"));
    }

    [TestCase(2, "", "data-1 data-2")]
    [TestCase(0, "", "data-1 data-2 data-3")]
    [TestCase(1, "min=1,max=3,cpu=50%", "data-1 data-2 data-3")]
    public void Only_a_manual_scale_down_releases_the_volumes_of_slots(int replicas, string autoscale, string kept)
    {
        var db = _cluster.Create("db", Named("data-{{.Task.Slot}}"), replicas: 3);
        _cluster.Scale(db, replicas);
        if (autoscale.Length > 0)
            _cluster.Update(db, spec => spec with { Labels = spec.Labels.Add("swarmnet.autoscale", autoscale) });
        Assert.That(Kept(), Is.EqualTo(kept));
    }

    [Test]
    public void An_unfinished_update_keeps_the_volume_that_it_falls_back_to()
    {
        var db = _cluster.Create("db", Named("old"), change: spec => spec with { Update = new() { Monitor = TimeSpan.FromMinutes(5) } });
        _cluster.Update(db, spec => Mounting(spec, Named("new")));
        Assert.That(Kept(), Is.EqualTo("new old"));
        _cluster.Run(rounds: 100);
        Assert.That(Kept(), Is.EqualTo("new"));
    }

    [Test]
    public void A_name_with_a_node_template_is_in_use_on_that_node()
    {
        _cluster.Create("logs", Named("logs-{{.Node.Hostname}}"), replicas: 0);
        var volumes = new InUse(_cluster.State).Volumes;
        Assert.That(volumes.RejectionFor(_cluster.State.Nodes["a"], "logs-a"), Does.Contain("service logs"));
        Assert.That(volumes.RejectionFor(_cluster.State.Nodes["a"], "logs-b"), Is.Null);
    }

    [Test]
    public void A_stale_copy_is_kept_while_the_current_one_is_unreachable()
    {
        _cluster.CreateOnA("db", Named("data"));
        _cluster.Set(NodeState.Down, "a", "b");
        _cluster.Write("data", writes => writes.Reset());
        _cluster.Set(NodeState.Ready, "a");
        Assert.That(Kept(), Is.EqualTo("data"));
        _cluster.Set(NodeState.Down, "c");
        Assert.That(Kept(), Is.EqualTo("data data"));
    }

    private void Remove(string name, bool force = false) =>
        _cluster.Write(name, writes => writes.Remove(null, onlyStale: false, force: force));

    private string Kept() => string.Join(' ', _cluster.State.Volumes.Values
        .Where(copy => new InUse(_cluster.State).Volumes.RejectionFor(copy) is not null).Select(copy => copy.Name));
}
