using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Problems;
using Orchestrator.Manager.Sessions;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>What changes of domains do to tasks, to their ports and to their assignments.</summary>
public sealed class DomainUpdateTests
{
    private static readonly NodeId Node = new("one");

    private ControlPlane _plane = null!;
    private ServiceId _id;

    private Service Service => _plane.State.Service(_id)!;

    [SetUp]
    public void CreateCluster()
    {
        _plane = NetworkedPlane.Create();
        _plane.AddNetworkedNode(Node.Value, 1);
        _plane.AddNetwork("back");
    }

    [Test]
    public void Only_the_first_domain_of_a_service_without_networks_replaces_tasks()
    {
        var before = Start("");
        Update("domain=a.test");
        Assert.That(_plane.Running(_id).Select(task => task.Id), Is.EquivalentTo(before), "a rolling update prepares first");
        var after = Finish();
        Assert.That(after.Intersect(before), Is.Empty);
        Assert.That(_plane.Running(_id).Select(task => task.Addresses.Single().Network), Has.All.EqualTo(_plane.State.IngressNetwork!.Id));
        foreach (var labels in "domain=b.test domain.port=81;domain=b.test http.port=81 http.retries=0;;priority=1;domain=c.test".Split(';'))
        {
            Update(labels);
            Assert.That(Finish(), Is.EqualTo(after), labels);
        }
    }

    [Test]
    public void Running_tasks_on_a_network_are_told_to_detect_their_port_while_it_is_needed()
    {
        var tasks = Start("", OnNetwork);
        var view = AssignmentDiff.Between(AssignmentView.Empty, _plane.State, Node, _ => false).Next;
        foreach (var (labels, mode) in new[] { ("domain=a.test", PortDetection.Reported), ("domain=a.test domain.port=80", PortDetection.Observed) })
        {
            var before = _plane.State;
            Update(labels);
            Assert.That(Finish(), Is.EqualTo(tasks));
            Assert.That(AffectedNodes.Of(before, new StateChange(_plane.State, [new ChangedKey(Table.Services, _id.Value)])), Does.Contain(Node));
            var delta = AssignmentDiff.Between(view, _plane.State, Node, _ => false);
            Assert.That(delta.Put.Select(task => task.PortDetection), Is.EqualTo(Enumerable.Repeat(mode, 2)));
            Assert.That(AssignmentDiff.Between(view = delta.Next, _plane.State, Node, _ => false).IsEmpty, Is.True);
        }
    }

    [Test]
    public void The_new_tasks_of_an_update_must_find_their_port()
    {
        var old = Start("domain=a.test");
        Update("domain=a.test", image: "app:2");
        _plane.Settle();
        var put = AssignmentDiff.Between(AssignmentView.Empty, _plane.State, Node, _ => false).Put;
        Assert.That(put, Has.Length.EqualTo(3));
        foreach (var task in put)
            Assert.That(task.PortDetection, Is.EqualTo(old.Contains(task.TaskId) ? PortDetection.Reported : PortDetection.Required));
    }

    [TestCase("domain=a.test domain.port=81 http.port=82", 81)]
    [TestCase("domain=a.test http.port=82", 82)]
    [TestCase("domain=a.test http.port=82,84", 83)]
    [TestCase("domain=a.test=85", 0)]
    public void Declared_ports_have_an_order(string labels, int port)
    {
        Start(labels, spec => spec with
        {
            Endpoint = new EndpointSpec { Ports = [new() { Target = 83 }, new() { Target = 53, Protocol = PortProtocol.Udp }] },
        });
        Assert.That(Ports(), Has.All.EqualTo(port));
    }

    [Test]
    public void Replicas_that_were_seen_with_different_ports_get_none()
    {
        var tasks = Start("domain=a.test");
        Detect(tasks[0], 9090);
        Detect(tasks[1], 9090);
        Assert.That(Ports(), Has.All.EqualTo(9090));
        Detect(tasks[1], 8080, 9090);
        Assert.That(Ports(), Has.All.Zero);
    }

    [Test]
    public void Old_tasks_keep_their_port_when_an_update_changes_the_image_and_the_port()
    {
        Start("domain=a.test domain.port=1");
        Update("domain=a.test domain.port=81");
        Update("domain=a.test domain.port=82", image: "app:2");
        _plane.Settle();
        Assert.That(string.Join(' ', Ports().Order()), Is.EqualTo("81 81 82"));
    }

    [Test]
    public void The_health_of_a_route_counts_only_the_tasks_that_serve_it_on_their_own_port()
    {
        foreach (var task in Start("domain=a.test=81"))
            Detect(task, 81);
        Update("domain=a.test=82,b.test=82", image: "app:2");
        var health = new RouteHealth(_plane.State, Service, _plane.Now);
        Assert.That(
            HttpServices.RoutesOf(_plane.State, Service).Select(route => (health.ReadyTasksOf(route), health.OfBackend(route)?.Cause)),
            Is.EqualTo(new (int, string?)[] { (2, null), (0, "an update has added the route, and none of its new tasks is ready") }));
    }

    [TestCase("domain=a.test domain.port=81", "domain=a.test,b.test domain.port=82", "domain=a.test domain.port=81")]
    [TestCase("domain=a.test=81", "domain=a.test=82", "domain=a.test=81")]
    [TestCase("domain=a.test=81,b.test,c.test=81", "domain=d.test=83,B.test=82,a.test=82", "domain=a.test=81,b.test,c.test=81")]
    [TestCase("", "domain=a.test allow-from=api", "")]
    [TestCase("domain=a.test domain.port=81", "", "domain=a.test domain.port=81")]
    [TestCase("", "domain=a.test http.retries=0 priority=1", "priority=1")]
    public void An_automatic_rollback_restores_the_options_that_the_old_tasks_need(string before, string update, string after)
    {
        Start(before);
        Update(update, image: "app:2");
        FailUpdate();
        Assert.That(Service.Spec.Labels, Is.EqualTo(Labels(after)));
    }

    [Test]
    public void An_automatic_rollback_removes_a_domain_that_the_old_version_never_had()
    {
        Start("", OnNetwork);
        Update("domain=a.test=9000 priority=1", image: "app:2");
        FailUpdate();
        Assert.That(Service.Spec.Labels, Is.EqualTo(Labels("priority=1")));
    }

    [Test]
    public void An_automatic_rollback_keeps_later_changes_of_the_routes_with_the_old_port()
    {
        Start("domain=a.test=81,b.test=81");
        Update("domain=a.test=82,b.test=82", image: "app:2");
        Update("domain=a.test=82,c.test=82", image: "app:2");
        FailUpdate();
        Assert.That(Service.Spec.Labels, Is.EqualTo(Labels("domain=a.test=81,c.test=81")));
    }

    [Test]
    public void An_automatic_rollback_restores_the_domain_that_a_return_to_an_earlier_image_removed()
    {
        Start("", OnNetwork);
        Update("domain=a.test=81", image: "app:2");
        Finish();
        Update("", image: "app:1");
        FailUpdate();
        Assert.That(Service.Spec.Labels, Is.EqualTo(Labels("domain=a.test=81")));
    }

    [Test]
    public void An_automatic_rollback_returns_from_a_domain_to_a_published_port_80()
    {
        Start("", spec => spec with { Endpoint = new EndpointSpec { Ports = [new() { Target = 80, Published = 80 }] } });
        _plane.UpdateService(_id, spec => spec with { Endpoint = null, Labels = Labels("domain=a.test") });
        FailUpdate();
        Assert.That((Service.Spec.Labels.Count, Service.IngressPorts.Single().Published), Is.EqualTo((0, 80u)));
    }

    [Test]
    public void An_automatic_rollback_restores_the_mesh_port_and_keeps_an_enforceable_policy()
    {
        Start("http.port=81", OnNetwork);
        Update("http.port=82 http.retries=0 allow-from=api", image: "app:2");
        FailUpdate();
        Assert.That(Service.Spec.Labels, Is.EqualTo(Labels("http.port=81 http.retries=0 allow-from=api")));
    }

    [TestCase("", "allow-from=api bandwidth-in=1mbit bandwidth-out=1mbit priority=1", "priority=1")]
    [TestCase("domain=a.test allow-from=api", "allow-from=other", "domain=a.test allow-from=other")]
    public void A_rollback_to_tasks_without_networks_keeps_only_a_policy_that_works_for_them(string before, string update, string after)
    {
        Start(before);
        _plane.UpdateService(_id, spec => OnNetwork(spec) with { Labels = Labels(update) });
        FailUpdate();
        Assert.That(Service.Spec.Labels, Is.EqualTo(Labels(after)));
    }

    [Test]
    public void A_forced_update_moves_the_tasks_of_an_older_version_to_the_ingress_network([Values] bool isInFirstRevision)
    {
        var old = Start("");
        var spec = Service.Spec with { Labels = Labels("domain=a.test=80") };
        var first = _plane.State.Revision(_id, 1)!;
        _plane.Apply(
            Change.Update(Service with { Spec = spec, Revision = isInFirstRevision ? 1u : 2u }),
            isInFirstRevision ? Change.Update(first with { Spec = spec }) : Change.Create(first with { Number = 2, Spec = spec }));
        Assert.That(Finish(), Is.EqualTo(old));

        _plane.UpdateService(_id, stored => stored with { Template = stored.Template with { ForceUpdate = 1 } });
        Assert.That(Finish().Intersect(old), Is.Empty);
        Assert.That(_plane.Running(_id).Select(task => task.Addresses.Single().Network), Has.All.EqualTo(_plane.State.IngressNetwork!.Id));
    }

    [TestCase("", "")]
    [TestCase("http.port=9000", "")]
    [TestCase("domain=a.test", "detected")]
    [TestCase("domain=a.test domain.port=80 http.port=9000", "80")]
    [TestCase("domain=a.test=80,b.test=81,c.test", "80 81 detected")]
    public void A_task_is_told_the_ports_of_its_domains_alone(string labels, string expected)
    {
        Start(labels, OnNetwork);
        Assert.That(TargetOf(_plane.Running(_id)[0]), Is.EqualTo(expected));
    }

    [Test]
    public void A_task_is_told_the_address_that_the_gateway_uses()
    {
        _plane.AddNetwork("inner");
        var inner = _plane.State.Network(new("net-inner"))!;
        _plane.Apply(Change.Update(inner with { Spec = inner.Spec with { Internal = true } }));
        Start("domain=a.test=80", spec => spec with
        {
            Template = spec.Template with { Networks = [new() { Network = "net-inner" }, new() { Network = "net-back" }] },
        });
        var task = _plane.Running(_id)[0];
        Assert.That(
            AssignmentBuilder.Of(task, task.Desired, _plane.State).DomainTarget?.Address,
            Is.EqualTo(task.Addresses.Single(address => address.Network.Value == "net-back").Address));
    }

    [Test]
    public void A_corrected_port_reaches_the_tasks_without_replacing_them()
    {
        var tasks = Start("domain=a.test domain.port=80", OnNetwork);
        var before = _plane.State;
        var view = AssignmentDiff.Between(AssignmentView.Empty, before, Node, _ => false).Next;
        Update("domain=a.test domain.port=3000");
        Assert.That(Finish(), Is.EqualTo(tasks));
        Assert.That(AffectedNodes.Of(before, new StateChange(_plane.State, [new ChangedKey(Table.Services, _id.Value)])), Does.Contain(Node));
        var delta = AssignmentDiff.Between(view, _plane.State, Node, _ => false);
        Assert.That(delta.Put.Select(task => task.DomainTarget?.Ports.Single()), Is.EqualTo([3000, 3000]));
    }

    [TestCase("", ""), TestCase("domain=a.test=80", "80")]
    public void A_task_of_the_earlier_version_needs_that_versions_port_in_an_update_and_its_rollback(string labels, string expected)
    {
        Start(labels, OnNetwork);
        var old = _plane.Running(_id)[0];
        Update("domain=a.test=3000", "app:2");
        Assert.That(TargetOf(old), Is.EqualTo(expected));
        FailUpdate();
        Assert.That(_plane.Running(_id).Select(TargetOf), Has.All.EqualTo(expected));
    }

    private string TargetOf(ServiceTask task) => AssignmentBuilder.Of(task, task.Desired, _plane.State).DomainTarget is { } target
        ? $"{string.Join(' ', target.Ports)} {(target.UsesDetectedPort ? "detected" : "")}".Trim()
        : "";

    private static ServiceSpec OnNetwork(ServiceSpec spec) =>
        spec with { Template = spec.Template with { Networks = [new NetworkAttachment { Network = "net-back" }] } };

    private static ImmutableSortedDictionary<string, string> Labels(string text) => StringMap.Empty.AddRange(
        text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(label => label.Split('=', 2))
            .Select(pair => KeyValuePair.Create($"swarmnet.{pair[0]}", pair[1])));

    private TaskId[] Start(string labels, Func<ServiceSpec, ServiceSpec>? change = null)
    {
        _id = _plane.AddService("web", 2, spec => (change?.Invoke(spec) ?? spec) with
        {
            Labels = Labels(labels), Update = new UpdatePolicy { FailureAction = FailureAction.Rollback },
        });
        return Finish();
    }

    private void Update(string labels, string image = "app:1") => _plane.UpdateService(_id, spec => spec with
    {
        Labels = Labels(labels), Template = spec.Template with { Container = spec.Template.Container with { Image = image } },
    });

    private TaskId[] Finish()
    {
        for (var round = 0; round < 5; round++)
        {
            _plane.Converge();
            _plane.Advance(TimeSpan.FromMinutes(1));
        }
        Assert.That(_plane.Running(_id), Has.Length.EqualTo(2));
        return [.. _plane.Running(_id).Select(task => task.Id)];
    }

    private void FailUpdate()
    {
        _plane.Settle();
        _plane.Report(_plane.Wanted(_id).Single(task => task.Revision == Service.TemplateRevision), TaskState.Rejected, "no image");
        Finish();
        Assert.That(Service.UpdateStatus?.State, Is.EqualTo(UpdateState.RollbackCompleted));
    }

    private void Detect(TaskId id, params int[] ports) => _plane.ChangeTask(id.Value, task =>
        task with { Status = task.Status with { Detected = new DetectedPorts { Listening = [.. ports] } } });

    private int[] Ports() => [.. _plane.Wanted(_id).Select(task => TargetPorts.Of(_plane.State, task))];
}
