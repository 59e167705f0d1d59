using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Tasks;
using Orchestrator.Manager.Sessions;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Scheduling;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class NamespaceSchedulingTests
{
    private readonly ControlPlane _plane = NetworkedPlane.Create();

    [SetUp]
    public void SetUp()
    {
        _plane.Apply(Change.Create(new ClusterNamespace { Name = "blue" }), Change.Create(new ClusterNamespace { Name = "red" }));
        _plane.AddNode("one", ControlPlane.WithNetworks);
        _plane.ChangeNode("one", node => node with { Description = node.Description with { Capabilities = AgentCapabilities.Volumes } });
    }

    [Test]
    public void Only_the_default_namespace_uses_the_bridge_of_the_engine()
    {
        Assert.That(AssignmentOf(Add("", "web")).Networks, Is.Empty);
        var task = AssignmentOf(Add("blue", "web"));
        Assert.That(task.Networks.Single().Network.Ingress);
        Assert.That(() => TaskIsolation.Apply(task with { Networks = [] }, task.Template.Container),
            Throws.TypeOf<RuntimeException>());
    }

    [TestCase("swarmnet.affinities", """["service==db"]""")]
    [TestCase("swarmnet.affinities", """["service==id-red-db"]""")]
    [TestCase("swarmnet.affinities", """["task==db.1"]""")]
    [TestCase("swarmnet.affinities", """["tier==data"]""")]
    [TestCase("swarmnet.network-from", "db")]
    [TestCase("swarmnet.network-from", "id-red-db")]
    [TestCase("swarmnet.volumes-from", "db")]
    [TestCase("swarmnet.depends-on", "db")]
    [TestCase("swarmnet.depends-on", "id-red-db")]
    public void A_reference_by_name_or_id_resolves_only_in_its_own_namespace(string label, string value)
    {
        Add("red", "db", Labelled("tier", "data"));
        Assert.That(_plane.Running(Add("", "app", Labelled(label, value))), Is.Empty);
        Assert.That(_plane.Running(Add("blue", "app", Labelled(label, value))), Is.Empty);
        Assert.That(_plane.Running(Add("red", "app", Labelled(label, value))), Has.Length.EqualTo(1));
    }

    [Test]
    public void A_task_preempts_only_tasks_of_its_own_namespace()
    {
        var victim = _plane.Running(Add("red", "low", Large)).Single();
        Assert.That(_plane.Running(Add("blue", "high", Urgent)), Is.Empty);
        Assert.That(_plane.State.Task(victim.Id)!.Eviction, Is.Null);
        Add("red", "high", Urgent);
        Assert.That(_plane.State.Task(victim.Id)!.Eviction?.Reason, Does.StartWith("preempted by high.1"));

        static ServiceSpec Large(ServiceSpec spec) => spec with
        {
            Template = spec.Template with { Resources = new() { Reservations = new() { NanoCpus = 4 * ControlPlane.Core } } },
        };

        static ServiceSpec Urgent(ServiceSpec spec) => Large(spec) with
        {
            Labels = StringMap.Empty.Add("swarmnet.priority", "9").Add("swarmnet.preempt", "true"),
        };
    }

    [TestCase("data", "data")]
    [TestCase("{{.Service.Name}}-{{.Task.Slot}}", "db-1")]
    public void Equal_volume_names_are_separate_volumes(string source, string name)
    {
        string[] spaces = ["", "blue", "red"];
        var mounted = spaces.Select(space => AssignmentOf(Add(space, "db", Mounting(source))))
            .Select(task => TaskIsolation.Apply(task, task.Template.Container).Mounts.Single().Source).ToArray();
        Assert.That(mounted, Is.EqualTo(new[] { name, $"swarmnet-ns_blue_{name}", $"swarmnet-ns_red_{name}" }));
        Assert.That(_plane.State.Volumes.Values.Select(volume => volume.EngineName), Is.EquivalentTo(mounted));
        Assert.That(_plane.State.In("blue").Volumes.Values.Single().DisplayName, Is.EqualTo(name));
    }

    [TestCase("", "swarmnet-ns_red_data")]
    [TestCase("", "Swarmnet-NS_red_data")]
    [TestCase("blue", "swarmnet-ns_red_data")]
    [TestCase("blue", "x/../data")]
    public void The_agent_rejects_an_expanded_volume_name_that_leaves_the_namespace(string space, string source)
    {
        var task = AssignmentOf(Add(space, "db", Mounting(source)));
        Assert.That(_plane.State.Volumes, Is.Empty);
        Assert.That(() => TaskIsolation.Apply(task, task.Template.Container), Throws.TypeOf<RuntimeException>());
    }

    [Test]
    public void A_task_is_not_placed_on_a_network_that_is_no_longer_shared()
    {
        var network = _plane.AddNetwork("net");
        _plane.Apply(Change.Update(network with { SharedWith = ["blue"] }));
        var service = _plane.AddService("web", 1, spec => spec with
        {
            Namespace = "blue",
            Template = spec.Template with { Networks = [new() { Network = network.Key }] },
        });
        _plane.Apply(Change.Update(_plane.State.Network(network.Id)! with { SharedWith = [] }));
        _plane.Converge();
        Assert.That(_plane.Wanted(service).Single().Status.Error, Does.Contain("required network net-net was removed"));
    }

    [TestCase(MountType.Bind, "/srv/pg", null, true)]
    [TestCase(MountType.Volume, "data", "/srv/pg", true)]
    [TestCase(MountType.Volume, "data", null, false)]
    public void A_writer_waits_for_another_namespace_only_on_a_host_path(MountType type, string source, string? device, bool waits)
    {
        var mount = new Mount
        {
            Type = type, Source = source, Target = "/data",
            Volume = device is null ? null : new()
            {
                Driver = new() { Name = "local", Options = StringMap.Empty.Add("type", "none").Add("o", "bind").Add("device", device) },
            },
        };
        var old = _plane.Running(Add("", "old", Mounting(mount))).Single();
        _plane.Apply(Change.Delete(_plane.State.Service(old.ServiceId)!));
        var id = _plane.AddService("db", 1, spec => Mounting(mount)(spec) with { Namespace = "blue" });
        _plane.Settle();
        _plane.Report(_plane.Wanted(id).Single(), TaskState.Ready);
        _plane.Settle();
        var task = _plane.Wanted(id).Single();
        Assert.That(task.Desired, Is.EqualTo(waits ? TaskState.Ready : TaskState.Running));
        if (waits)
            Assert.That(new TaskMapper(_plane.State.In("blue")).Problem(task), Does.StartWith("waiting for a task of another namespace to stop"));
        _plane.Converge();
        Assert.That(_plane.Running(id), Has.Length.EqualTo(1));
    }

    [Test]
    public void A_hint_to_reset_a_volume_names_its_namespace()
    {
        var id = Add("blue", "db", Mounting("data"));
        _plane.ChangeNode("one", node => node with { Spec = node.Spec with { Availability = Availability.Drain } });
        _plane.Converge();
        _plane.Advance(TimeSpan.FromMinutes(1));
        _plane.Converge();
        Assert.That(_plane.Wanted(id).Single().Status.Error, Does.EndWith("swarmnet volume reset data --namespace blue"));
        Assert.That(EngineVolumes.Missing(VolumeReference.To(_plane.State.Volumes.Values.Single()), new("one"), found: null).Message,
            Does.Contain("reset --node one data --namespace blue;").And.EndWith("reset data --namespace blue"));
    }

    [TestCase("", 128, true)]
    [TestCase("", 129, false)]
    [TestCase("blue", 128, true)]
    [TestCase("blue", 129, false)]
    [TestCase("a-name-that-is-too-long-for-a-namespace", 1, false)]
    public void The_prefix_does_not_count_towards_the_length_of_a_listed_volume(string space, int length, bool isListed) =>
        Assert.That(VolumeInventory.CanList(EngineNames.Of(space, new string('x', length))), Is.EqualTo(isListed));

    private ServiceId Add(string space, string name, Func<ServiceSpec, ServiceSpec>? change = null)
    {
        var id = _plane.AddService($"{Namespaces.FromStored(space)}-{name}", 1,
            spec => (change?.Invoke(spec) ?? spec) with { Name = name, Namespace = space });
        _plane.Converge();
        return id;
    }

    private Assignment AssignmentOf(ServiceId service) => AssignmentDiff
        .Between(AssignmentView.Empty, _plane.State, new NodeId("one"), _ => false).Put.Single(task => task.ServiceId == service);

    private static Func<ServiceSpec, ServiceSpec> Labelled(string label, string value) =>
        spec => spec with { Labels = spec.Labels.Add(label, value) };

    private static Func<ServiceSpec, ServiceSpec> Mounting(string source) =>
        Mounting(new Mount { Type = MountType.Volume, Source = source, Target = "/data" });

    private static Func<ServiceSpec, ServiceSpec> Mounting(Mount mount) => spec => spec with
    {
        Template = spec.Template with
        {
            Container = spec.Template.Container with { Mounts = [mount] },
        },
    };
}
