using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Sessions;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Sessions;

public sealed class AssignmentDiffTests
{
    private static readonly NodeId Here = new("here");

    private readonly HashSet<TaskId> held = [];
    private ControlPlane plane = null!;
    private ServiceId service;

    [SetUp]
    public void SetUp()
    {
        held.Clear();
        plane = NetworkedPlane.Create();
        plane.AddNode("here");
        service = plane.AddService("web", 0, spec => spec with
        {
            Endpoint = new EndpointSpec
            {
                Ports =
                [
                    new PortConfig { Target = 80, Published = 8080, Mode = PublishMode.Host },
                    new PortConfig { Target = 81, Published = 8081, Mode = PublishMode.Ingress },
                ],
            },
        });
    }

    [Test]
    public void A_new_agent_receives_every_assigned_task_of_its_node()
    {
        Add("a", TaskState.Assigned);
        Add("b", TaskState.Failed);
        Add("c", TaskState.Pending);
        Add("d", TaskState.Running, "elsewhere");
        var delta = Diff(AssignmentView.Empty);
        Assert.That(delta.Put.Select(put => put.TaskId.Value), Is.EqualTo(new[] { "a", "b" }));
        Assert.That(delta.Put[1].StoredStatus.State, Is.EqualTo(TaskState.Failed));
        Assert.That(delta.Removed, Is.Empty);
    }

    [Test]
    public void Only_host_ports_are_bound_by_the_agent()
    {
        Add("a", TaskState.Assigned);
        Assert.That(Diff(AssignmentView.Empty).Put[0].HostPorts.Select(port => port.Target), Is.EqualTo(new[] { 80u }));
    }

    [Test]
    public void An_assignment_includes_granted_resources_and_the_chosen_port()
    {
        Add("a", TaskState.Assigned, grant: new TaskAllocation
        {
            Generic = [new GenericResource { Kind = "gpu", Unit = "one" }],
            Ports = [new PortConfig { Target = 90, Published = 9001, Mode = PublishMode.Host }],
        });
        var put = Diff(AssignmentView.Empty).Put[0];
        Assert.That(put.HostPorts.Select(port => (port.Target, port.Published, port.PublishedEnd)), Does.Contain((90u, 9001u, 0u)));
        Assert.That(put.Allocated.Single().Unit, Is.EqualTo("one"));
    }

    [Test]
    public void A_task_stopped_by_an_update_gets_the_new_grace_period()
    {
        var task = Add("a", TaskState.Running);
        var view = Diff(AssignmentView.Empty).Next;
        plane.UpdateService(service, spec => spec with
        {
            Template = spec.Template with
            {
                Container = spec.Template.Container with { StopGracePeriod = TimeSpan.FromMinutes(20) },
            },
        }, template: true);
        plane.Apply(Change.Update(plane.State.Task(task.Id)! with { Desired = TaskState.Shutdown }));
        var assigned = Diff(view).Put.Single().Template.Container;
        Assert.That(assigned.StopGracePeriod, Is.EqualTo(TimeSpan.FromMinutes(20)));
        plane.Apply(Change.Delete(plane.State.Service(service)!));
        Assert.That(Diff(AssignmentView.Empty).Put.Single().Template.Container, Is.EqualTo(assigned), "also when the service goes");
    }

    [Test]
    public void A_desired_state_change_is_sent_but_a_status_change_is_not()
    {
        var task = Add("a", TaskState.Assigned);
        var view = Diff(AssignmentView.Empty).Next;
        plane.Report(task, TaskState.Running);
        Assert.That(Diff(view).IsEmpty);
        plane.Apply(Change.Update(plane.State.Task(task.Id)! with { Desired = TaskState.Shutdown }));
        var delta = Diff(view);
        Assert.That(delta.Put.Single().Desired, Is.EqualTo(TaskState.Shutdown));
        Assert.That(Diff(delta.Next).IsEmpty);
    }

    [Test]
    public void A_held_task_stays_assigned_as_running_even_after_a_reconnect()
    {
        var task = Add("a", TaskState.Running);
        var view = Diff(AssignmentView.Empty).Next;
        plane.Apply(Change.Update(task with { Desired = TaskState.Remove }));
        held.Add(task.Id);
        Assert.That(Diff(view).IsEmpty);
        Assert.That(Diff(AssignmentView.Empty).Put.Single().Desired, Is.EqualTo(TaskState.Running));
        held.Clear();
        Assert.That(Diff(view).Put.Single().Desired, Is.EqualTo(TaskState.Remove));
    }

    [Test]
    public void Networks_include_task_addresses_and_the_non_internal_one_comes_first()
    {
        plane = NetworkedPlane.Create();
        plane.AddNetwork("inner", spec => spec with { Internal = true });
        plane.AddNetwork("outer");
        plane.AddNetworkedNode("here", 1);
        var both = plane.AddNetworkedService("both", publishes: true, "inner", "outer");
        var task = plane.AddNetworkedTask(both, "a", "here");
        var put = Diff(AssignmentView.Empty).Put.Single();
        Assert.That(put.Networks.Select(joined => joined.Network.Name), Is.EqualTo(new[] { "outer", "inner" }));
        Assert.That(put.Networks.Select(joined => joined.Address),
            Is.EqualTo(task.Addresses.Reverse().Select(address => address.Address)));
        Assert.That(put.IngressPorts.Single().Target, Is.EqualTo(80));
    }

    [TestCase(false, false, "")]
    [TestCase(true, false, "fd00::2")]
    [TestCase(false, true, "fd00::2")]
    public void Tasks_get_IPv6_if_their_network_enables_it_or_they_publish_ports(
        bool publishes, bool enablesIpv6, string address)
    {
        plane = NetworkedPlane.Create();
        plane.AddNetwork("shop", spec => spec with { Ipv6 = enablesIpv6 });
        plane.AddNetworkedNode("here", 1);
        plane.AddNetworkedTask(plane.AddNetworkedService("web", publishes, "shop"), "a", "here");
        plane.ChangeTask("a", task => task with { Addresses = [task.Addresses.Single() with { Address6 = "fd00::2" }] });
        Assert.That(Diff(AssignmentView.Empty).Put.Single().Networks.Single().Address6, Is.EqualTo(address));
    }

    [Test]
    public void A_task_that_publishes_and_names_no_network_joins_ingress()
    {
        plane = NetworkedPlane.Create();
        plane.AddNetworkedNode("here", 1);
        plane.AddNetworkedTask(plane.AddNetworkedService("shop", publishes: true), "a", "here");
        Assert.That(Diff(AssignmentView.Empty).Put.Single().Networks.Single().Network.Ingress);
    }

    [Test]
    public void A_node_local_network_is_assigned_by_name()
    {
        plane = NetworkedPlane.Create();
        plane.AddNetworkedNode("here", 1);
        service = plane.AddService("agent", 0, spec => spec with
        {
            Template = spec.Template with { Networks = [new NetworkAttachment { Network = NodeNetworks.Host }] },
        });
        Add("a", TaskState.Assigned);
        var put = Diff(AssignmentView.Empty).Put.Single();
        Assert.That((put.NodeNetwork, put.Networks.Length), Is.EqualTo(("host", 0)));
    }

    [Test]
    public void A_deleted_task_is_withdrawn_once()
    {
        var task = Add("a", TaskState.Running);
        var view = Diff(AssignmentView.Empty).Next;
        plane.Apply(Change.Delete(task));
        var delta = Diff(view);
        Assert.That(delta.Removed, Is.EqualTo(new[] { task.Id }));
        Assert.That(Diff(delta.Next).IsEmpty);
    }

    /// <summary>Credentials of user ann for reg.example.com.</summary>
    private const string Auth = "eyJ1c2VybmFtZSI6ImFubiIsInNlcnZlcmFkZHJlc3MiOiJyZWcuZXhhbXBsZS5jb20ifQ==";

    [TestCase("reg.example.com/app:1", TaskState.Assigned, Auth)]
    [TestCase("reg.example.com/app:1", TaskState.Preparing, Auth)]
    [TestCase("reg.example.com/app:1", TaskState.Ready, "")]
    [TestCase("reg.example.com/app:1", TaskState.Failed, "")]
    [TestCase("other.example.com/app:1", TaskState.Assigned, "")]
    public void Credentials_are_for_their_registry_and_only_until_there_is_a_container(string image, TaskState state, string sent)
    {
        service = plane.AddService("private", 0, spec => spec with
        {
            Template = spec.Template with { Container = spec.Template.Container with { Image = image } },
        });
        plane.Apply(Change.Update(plane.State.Service(service)! with { RegistryAuth = Auth }));
        Add("a", state);
        Assert.That(Diff(AssignmentView.Empty).Put.Single().RegistryAuth, Is.EqualTo(sent));
    }

    [Test]
    public void The_pull_policy_comes_from_the_current_service_spec()
    {
        Add("a", TaskState.Assigned);
        Assert.That(Diff(AssignmentView.Empty).Put.Single().Pull, Is.EqualTo(PullPolicy.Always));
        var now = plane.State.Service(service)!;
        plane.Apply(Change.Update(now with { Spec = now.Spec with { Labels = now.Spec.Labels.SetItem(ServiceOptions.Pull.Label, "never") } }));
        Assert.That(Diff(AssignmentView.Empty).Put.Single().Pull, Is.EqualTo(PullPolicy.Never));
    }

    [Test]
    public void A_deleted_service_does_not_hinder_its_last_tasks()
    {
        Add("a", TaskState.Running);
        plane.Apply(Change.Delete(plane.State.Service(service)!));
        Assert.That(Diff(AssignmentView.Empty).Put.Single().RegistryAuth, Is.Empty);
    }

    [Test]
    public void Applying_the_diffs_always_yields_the_complete_assignment_set()
    {
        var random = new Random(7);
        var view = AssignmentView.Empty;
        var agent = new SortedDictionary<string, TaskState>(StringComparer.Ordinal);
        for (var step = 0; step < 500; step++)
        {
            ChangeSomething(random, step);
            if (random.Next(3) > 0)
                continue;
            var delta = Diff(view);
            foreach (var put in delta.Put)
                agent[put.TaskId.Value] = put.Desired;
            foreach (var removed in delta.Removed)
                Assert.That(agent.Remove(removed.Value));
            view = delta.Next;
            var complete = Diff(AssignmentView.Empty).Put.ToDictionary(put => put.TaskId.Value, put => put.Desired);
            Assert.That(agent, Is.EquivalentTo(complete), $"step {step}");
        }
        Assert.That(agent, Is.Not.Empty);
    }

    private void ChangeSomething(Random random, int step)
    {
        var tasks = plane.State.TasksOn(Here).Values.ToArray();
        var some = tasks.Length == 0 ? null : tasks[random.Next(tasks.Length)];
        switch (random.Next(4))
        {
            case 0 when some is not null:
                plane.Apply(Change.Delete(some));
                break;
            case 1 when some is { Desired: < TaskState.Remove }:
                var next = some.Desired == TaskState.Running ? TaskState.Shutdown : TaskState.Remove;
                plane.Apply(Change.Update(some with { Desired = next }));
                break;
            case 2 when some is not null:
                plane.Report(some, TaskState.Running);
                break;
            default:
                Add($"t{step:000}", random.Next(2) == 0 ? TaskState.Assigned : TaskState.Pending);
                break;
        }
    }

    private AssignmentDelta Diff(AssignmentView view) => AssignmentDiff.Between(view, plane.State, Here, held.Contains);

    private ServiceTask Add(string id, TaskState state, string node = "here", TaskAllocation? grant = null)
    {
        plane.Apply(Change.Create(new ServiceTask
        {
            Id = new TaskId(id), ServiceId = service, Slot = 1, Revision = 1, NodeId = new NodeId(node),
            Status = new TaskStatus { State = state }, Allocation = grant,
        }));
        return plane.State.Task(new TaskId(id))!;
    }
}
