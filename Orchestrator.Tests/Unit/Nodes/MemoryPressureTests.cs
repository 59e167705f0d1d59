using Orchestrator.Control;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Names;

namespace Orchestrator.Tests.Unit.Nodes;

internal sealed class MemoryPressureTests
{
    private const long MiB = ControlPlane.MiB;
    private const string Reason = "available memory fell below 100 MiB";

    private readonly Dictionary<ServiceId, long> _used = [];
    private ControlPlane _plane = null!;

    [SetUp]
    public void SetUp()
    {
        _used.Clear();
        _plane = new ControlPlane();
        _plane.AddCluster();
        _plane.AddNode("a");
        SetEviction("true");
    }

    [Test]
    public void A_node_under_pressure_takes_no_new_tasks_until_it_recovers()
    {
        var web = Add("web", 1);
        SetPressure("a");
        _plane.Scale(web, 2);
        var other = Add("other", 1);
        Assert.That((_plane.Running(web).Length, _plane.Running(other).Length), Is.EqualTo((1, 0)));
        Assert.That(_plane.Wanted(other).Single().Status.Error, Does.Contain("memory pressure on 1 node"));
        SetPressure("a", "");
        _plane.Converge();
        Assert.That((_plane.Running(web).Length, _plane.Running(other).Length), Is.EqualTo((2, 1)));
    }

    [Test]
    public void A_single_node_under_pressure_still_restarts_and_updates_its_tasks(
        [Values(ModeKind.Replicated, ModeKind.Global)] ModeKind mode, [Values] UpdateOrder order, [Values(1, 5)] int history)
    {
        SetHistoryLimit(history);
        var web = Add("web", 1, spec => spec with { Mode = spec.Mode with { Kind = mode }, Update = new() { Order = order } });
        SetPressure("a");
        _plane.Report(_plane.Running(web).Single(), TaskState.Failed);
        Pass(60);
        var restarted = _plane.Running(web).Single();
        _plane.UpdateService(web, spec => spec, template: true);
        Pass(60);
        Assert.That(_plane.Running(web).Single().Revision, Is.GreaterThan(restarted.Revision));
    }

    [TestCase(false, 5, "b")]
    [TestCase(true, 5, "a")]
    [TestCase(true, 0, "a")]
    public void A_restart_goes_to_another_node_unless_the_task_has_a_volume(bool hasVolume, int history, string expected)
    {
        SetHistoryLimit(history);
        var web = Add("web", 1, spec => hasVolume ? WithMount(spec, MountType.Volume, "data") : spec);
        _plane.AddNode("b");
        SetPressure("a");
        _plane.Report(_plane.Running(web).Single(), TaskState.Failed);
        Pass(60);
        Assert.That(_plane.Running(web).Single().NodeId?.Value, Is.EqualTo(expected));
    }

    [Test]
    public void The_lowest_priority_goes_first_and_within_it_the_task_furthest_above_its_reservation()
    {
        Add("important", 900, spec => WithPriority(spec, 5));
        Add("large", 800, spec => WithReservation(spec, 700));
        Add("greedy", 300);
        Add("within", 500, spec => WithPriority(WithReservation(spec, 500), -5));
        _plane.AddNode("b");
        SetPressure("a");
        var order = new List<string?>();
        for (var round = 0; round < 4; round++, Pass(20))
            order.Add(Evict());
        Assert.That(string.Join(' ', order), Is.EqualTo("greedy large important "));
        Assert.That(_plane.State.Tasks.Values.First(task => task.ServiceId.Value == "id-large" && task.Eviction is not null).Eviction!.Reason,
            Does.StartWith("evicted under memory pressure on node a: the task used 800"));
    }

    [Test]
    public void The_next_eviction_waits_for_a_sample_that_shows_the_effect()
    {
        Add("one", 500);
        Add("two", 400);
        _plane.AddNode("b");
        SetPressure("a");
        var before = Usage();
        Assert.That(Evict(before), Is.EqualTo("one"));
        _plane.Advance(TimeSpan.FromSeconds(20));
        Assert.That(Evict(), Is.Null, "the task is still stopping");
        _plane.Converge();
        Assert.That(Evict(before), Is.Null, "the sample is from before the eviction");
        Assert.That(Evict(UsageSnapshot.Empty), Is.Null, "a new leader");
        Assert.That(Evict(Usage(shortage: 0)), Is.Null, "the eviction was enough");
        Assert.That(Evict(), Is.EqualTo("two"));
    }

    [Test]
    public void An_evicted_task_waits_for_the_recovery_and_then_protects_its_node_for_a_while([Values(0, 5)] int history)
    {
        SetHistoryLimit(history);
        var one = Add("one", 500);
        Add("two", 400);
        SetPressure("a");
        Assert.That(Evict(), Is.EqualTo("one"));
        Pass(30);
        Assert.That(_plane.Running(one), Is.Empty);
        SetPressure("a", "");
        Pass(30);
        SetPressure("a");
        Assert.That(Evict(), Is.Null);
        Pass(600);
        Assert.That(Evict(), Is.EqualTo("one"));
    }

    [Test]
    public void Tasks_that_cannot_leave_their_node_are_not_evicted()
    {
        Add("global", 900, spec => spec with { Mode = new() { Kind = ModeKind.Global } });
        Add("database", 900, spec => WithMount(spec, MountType.Volume, "data"));
        Add("per-node", 900, spec => WithMount(spec, MountType.Volume, "data-{{.Node.ID}}"));
        Add("files", 900, spec => WithMount(spec, MountType.Bind, "/srv"));
        Add("exporter", 900, spec => spec with { Labels = spec.Labels.Add("swarmnet.network-from", "database") });
        SetPressure("a");
        Assert.That(Evict(), Is.Null);
    }

    [Test]
    public void A_sidecar_service_counts_with_the_task_that_it_follows()
    {
        Add("web", 100);
        Add("other", 300);
        Add("helper", 400, spec => spec with { Labels = spec.Labels.Add("swarmnet.network-from", "web") });
        SetPressure("a");
        Assert.That(Evict(), Is.EqualTo("web"));
    }

    [Test]
    public void Nothing_is_evicted_if_that_is_disabled_or_cannot_end_the_shortage()
    {
        Add("web", 40);
        SetPressure("a");
        Assert.That(Evict(Usage(shortage: 41)), Is.Null);
        SetEviction("false");
        var decision = new MemoryEvictionController().Decide(new(_plane.State, _plane.Now, _plane.Ids) { Usage = Usage() }, "all");
        Assert.That(decision is { Parts: [], RequeueAt: null });
    }

    [Test]
    public void Events_show_the_pressure_and_the_reason_of_an_eviction()
    {
        Add("web", 500);
        SetPressure("a");
        Evict();
        _plane.Converge();
        var attributes = _plane.State.Events.ToSerialized().Events.SelectMany(one => one.Attributes).Select(pair => $"{pair.Key}={pair.Value}").ToArray();
        Assert.That(attributes, Has.One.EqualTo("memorypressure.new=true").And.One.StartsWith("reason=evicted under memory pressure"));
    }

    private ServiceId Add(string name, long mebibytes, Func<ServiceSpec, ServiceSpec>? change = null)
    {
        var id = _plane.AddService(name, 1, change);
        _used[id] = mebibytes * MiB;
        _plane.Converge();
        return id;
    }

    private void Pass(int seconds)
    {
        _plane.Converge();
        _plane.Advance(TimeSpan.FromSeconds(seconds));
        _plane.Converge();
    }

    private void SetEviction(string value) => _plane.ChangeCluster(cluster =>
        cluster with { Spec = cluster.Spec with { Labels = StringMap.Empty.Add(LabelNames.MemoryEviction, value) } });

    private void SetHistoryLimit(int limit) =>
        _plane.ChangeCluster(cluster => cluster with { Spec = cluster.Spec with { TaskHistoryLimit = limit } });

    private void SetPressure(string name, string reason = Reason) =>
        _plane.ChangeNode(name, node => node with { Description = node.Description.WithMemoryPressure(reason) });

    private UsageSnapshot Usage(long shortage = 10) => new()
    {
        Nodes = _plane.State.Nodes.Values.ToDictionary(node => node.Id, node => new NodeSample(_plane.Now, new()
        {
            MemoryShortage = shortage * MiB,
            Tasks =
            [
                .. _plane.State.TasksOn(node.Id).Values.Where(task => task.Status.State == TaskState.Running).Select(task =>
                    new TaskSample { TaskId = task.Id, ServiceId = task.ServiceId, Rates = new(0, _used[task.ServiceId], 0, 0) }),
            ],
        })),
    };

    /// <returns>the service of the evicted task</returns>
    private string? Evict(UsageSnapshot? usage = null)
    {
        var context = new ReconcileContext(_plane.State, _plane.Now, _plane.Ids) { Usage = usage ?? Usage() };
        if (new MemoryEvictionController().Decide(context, "all").Parts.SingleOrDefault() is not { } part)
            return null;
        Assert.That(_plane.Propose(part).Rejection, Is.Null);
        return _plane.State.SpecOf(part.Changes.Select(change => change.Value).OfType<ServiceTask>().Single()).Name;
    }

    private static ServiceSpec WithPriority(ServiceSpec spec, int level) =>
        spec with { Labels = spec.Labels.Add("swarmnet.priority", $"{level}") };

    private static ServiceSpec WithReservation(ServiceSpec spec, long mebibytes) =>
        spec with { Template = spec.Template with { Resources = new() { Reservations = new() { MemoryBytes = mebibytes * MiB } } } };

    private static ServiceSpec WithMount(ServiceSpec spec, MountType type, string source) => spec with
    {
        Template = spec.Template with
        {
            Container = spec.Template.Container with { Mounts = [new Mount { Type = type, Source = source, Target = "/data" }] },
        },
    };
}
