using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>The network configuration sent to each node, as a function of the state.</summary>
public sealed class RouteTableTests
{
    private ControlPlane plane = null!;
    private ServiceId web;

    [SetUp]
    public void SetUp()
    {
        plane = NetworkedPlane.Create();
        plane.AddNetwork("my_net");
        plane.AddNetworkedNode("one", 1);
        plane.AddNetworkedNode("two", 2);
        plane.AddNetworkedNode("three", 3);
        web = plane.AddNetworkedService("web", networks: "my_net");
        plane.AddNetworkedTask(web, "t1", "one");
    }

    [Test]
    public void Every_node_receives_the_data_path_addresses_of_its_peers()
    {
        plane.ChangeNode("two", node => node with
        {
            Description = node.Description with { Networking = new NodeNetworking { DataAddress = "198.51.100.2" } },
        });
        plane.AddNode("old");
        Assert.That(
            Complete("three").Nodes.Select(node => $"{node.Number} {node.Address}"),
            Is.EqualTo(new[] { "1 192.0.2.1", "3 192.0.2.3", "2 198.51.100.2" }));
    }

    [Test]
    public void A_network_is_sent_only_to_nodes_that_have_a_task_on_it()
    {
        var sent = Complete("one");
        Assert.That(sent.Networks.Select(network => network.Name), Is.EqualTo(new[] { "my_net" }));
        Assert.That(sent.Services.Single().Endpoints.Single().Address, Is.EqualTo(plane.State.Service(web)!.VirtualAddresses[0].Address));
        var task = sent.Tasks.Single();
        Assert.That((task.Name, task.Node, task.IsReady), Is.EqualTo(("web.1", 1, true)));

        var elsewhere = Complete("two");
        Assert.That(elsewhere.Networks, Is.Empty);
        Assert.That(elsewhere.Services, Is.Empty);
        Assert.That(elsewhere.Tasks, Is.Empty);
    }

    [Test]
    public void A_service_that_publishes_ports_is_sent_to_all_nodes()
    {
        var shop = plane.AddNetworkedService("shop", publishes: true);
        plane.AddNetworkedTask(shop, "t2", "one");
        var sent = Complete("three");
        Assert.That(sent.Services.Single().Ports.Single().Published, Is.EqualTo(plane.State.Service(shop)!.IngressPorts[0].Published));
        Assert.That(sent.Tasks.Single().Id.Value, Is.EqualTo("t2"));
        Assert.That(sent.Networks, Is.Empty, "it carries none itself");
        Assert.That(Complete("one").Networks.Select(network => network.Name), Is.EqualTo(new[] { "my_net", "ingress" }));
    }

    [Test]
    public void Attachable_networks_and_their_containers_are_sent_to_all_nodes()
    {
        var open = plane.AddNetwork("open", spec => spec with { Attachable = true }).Id;
        plane.Apply(Change.Create(new AttachedContainer
        {
            Endpoint = "e1", NodeId = new NodeId("two"),
            Address = new NetworkAddress { Network = open, Address = "10.0.3.9" },
        }));
        var sent = Complete("three");
        Assert.That(sent.Networks.Single().Name, Is.EqualTo("open"));
        Assert.That((sent.Tasks.Single().Node, sent.Tasks.Single().IsReady), Is.EqualTo((2, true)));
    }

    [TestCase(TaskState.Starting, TaskState.Running, false)]
    [TestCase(TaskState.Running, TaskState.Running, true)]
    [TestCase(TaskState.Running, TaskState.Shutdown, false)]
    [TestCase(TaskState.Running, TaskState.Remove, false)]
    public void A_task_serves_while_actual_and_desired_state_are_running(TaskState state, TaskState desired, bool serves)
    {
        plane.AddNetworkedTask(web, "t2", "two", state);
        plane.ChangeTask("t2", task => task with { Desired = desired });
        Assert.That(Complete("two").Tasks.Single(task => task.Id.Value == "t2").IsReady, Is.EqualTo(serves));
    }

    [Test]
    public void Peers_reach_a_single_replica_that_restarts_in_its_container()
    {
        plane.UpdateService(web, spec => spec with { Mode = new(), Labels = spec.Labels.Add(StackLabels.Namespace, "shop") }, template: false);
        plane.ChangeTask("t1", task => task with { Status = task.Status with { Error = "not ready" } });
        var before = RouteTable.Of(plane.State);
        plane.ChangeTask("t1", task => task with { Status = task.Status with { IsRestarting = true } });
        var sent = new SessionNetworks().Next(before.After(plane.State), plane.State.Node(new("one"))!)!;
        Assert.That(sent.Services.Single().Starting?.Value, Is.EqualTo("t1"));
    }

    [Test]
    public void A_task_that_its_node_is_about_to_stop_gets_no_traffic()
    {
        plane.ChangeTask("t1", task => task with { Status = task.Status with { Error = "unhealthy container" } });
        Assert.That(Complete("one").Tasks.Single().IsReady, Is.False);
    }

    [Test]
    public void A_task_of_an_older_revision_is_sent_with_its_own_target_ports()
    {
        var shop = plane.AddNetworkedService("shop", publishes: true);
        Publish(new PortConfig { Published = 80, Target = 8080 }, new PortConfig { Published = 81, Target = 9090 });
        plane.AddNetworkedTask(shop, "t2", "one");
        var before = RouteTable.Of(plane.State);
        Publish(
            new PortConfig { Published = 80, Target = 8081 }, new PortConfig { Published = 82, Target = 9090 },
            new PortConfig { Published = 83, Target = 7070 });
        plane.AddNetworkedTask(shop, "t3", "one");

        var sent = new SessionNetworks().Next(before.After(plane.State), plane.State.Node(new("three"))!)!.Tasks;
        Assert.That(
            sent.Select(task => string.Join(' ', task.Ports.Select(port => $"{port.Published}:{port.Target}"))),
            Is.EqualTo(new[] { "80:8080 82:0 83:0", "81:0" }));

        void Publish(params PortConfig[] ports) => plane.UpdateService(
            shop, spec => spec with { Endpoint = new EndpointSpec { Ports = [.. ports] } }, template: true);
    }

    [Test]
    public void A_task_that_has_ended_and_those_of_a_lost_node_are_gone()
    {
        plane.AddNetworkedTask(web, "t2", "two");
        plane.AddNetworkedTask(web, "t3", "three");
        plane.ChangeTask("t2", task => task with { Status = new TaskStatus { State = TaskState.Failed } });
        plane.SetNodeState("three", NodeState.Down);
        Assert.That(Complete("one").Tasks.Select(task => task.Id.Value), Is.EqualTo(new[] { "t1" }));
    }

    [TestCase(MountType.Volume, "data-{{.Task.Slot}}", TaskState.Running)]
    [TestCase(MountType.Volume, "data", TaskState.Starting)]
    [TestCase(MountType.Bind, "/srv/db", TaskState.Running)]
    public void A_task_with_data_keeps_its_route_while_its_node_carries_traffic(MountType type, string source, TaskState state)
    {
        var mount = new Mount { Type = type, Source = source, Target = "/data" };
        plane.UpdateService(web, spec => Tests.Unit.Volumes.VolumeCluster.Mounting(spec, mount), template: true);
        plane.AddNetworkedTask(web, "t2", "two", state);
        var table = RouteTable.Of(plane.State);

        plane.SetNodeState("two", NodeState.Down);
        Assert.That(Row()?.IsReady, Is.False, "another replica serves");
        SetDataPath(isDown: true);
        Assert.That(Row(), Is.Null);
        SetDataPath(isDown: false);
        plane.ChangeTask("t1", task => task with { Desired = TaskState.Shutdown });
        Assert.That(Row()?.IsReady, Is.EqualTo(state == TaskState.Running), "no other replica serves");
        plane.ChangeTask("t2", task => task with { Desired = TaskState.Shutdown });
        Assert.That(Row(), Is.Null);

        RoutedTask? Row() => (table = table.After(plane.State)).Routes.Services[web.Value].Tasks.GetValueOrDefault("t2");

        void SetDataPath(bool isDown) =>
            plane.ChangeNode("two", node => node with { Status = node.Status with { IsDataPathDown = isDown } });
    }

    [Test]
    public void Tasks_of_a_removed_service_stay_until_they_have_ended()
    {
        var shop = plane.AddNetworkedService("shop", publishes: true);
        plane.AddNetworkedTask(shop, "t2", "one");
        plane.Apply(Change.Delete(plane.State.Service(shop)!));
        var sent = Complete("three");
        Assert.That(sent.Services, Is.Empty);
        Assert.That(sent.Tasks.Single().Id.Value, Is.EqualTo("t2"));
    }

    [Test]
    public void A_change_that_affects_no_route_keeps_the_table_version()
    {
        var before = RouteTable.Of(plane.State);
        plane.ChangeTask("t1", task => task with { Status = task.Status with { Message = "well" } });
        plane.AddService("hermit", 0);
        Assert.That(before.After(plane.State).Version, Is.EqualTo(before.Version));
    }

    [Test]
    public void A_service_change_affects_only_nodes_that_receive_the_service()
    {
        var before = RouteTable.Of(plane.State);
        plane.AddNetworkedTask(web, "t2", "two");
        var next = before.After(plane.State);
        Assert.That(Concerned(before, next), Is.EqualTo(new[] { "one", "two" }));

        plane.AddNetworkedService("shop", publishes: true);
        var published = next.After(plane.State);
        Assert.That(Concerned(next, published), Is.EqualTo(new[] { "one", "three", "two" }));
    }

    /// <summary>For any sequence of changes, the deltas add up to the complete set that a new session gets.</summary>
    [Test]
    public void All_differences_together_give_the_complete_set([Seeds(40)] int seed)
    {
        var random = new Random(seed);
        plane.AddNetwork("open", spec => spec with { Attachable = true });
        plane.AddNetwork("other");
        var table = RouteTable.Of(plane.State);
        var sessions = plane.State.Nodes.Values.ToDictionary(
            node => node.Id.Value, _ => (Says: new SessionNetworks(), Knows: new NetworkMirror()));
        for (var step = 0; step < 60; step++)
        {
            for (var change = random.Next(4); change >= 0; change--)
                ChangeSomething(random);
            table = table.After(plane.State);
            foreach (var (node, session) in sessions)
                if (random.Next(3) > 0 && session.Says.Next(table, plane.State.Node(new(node))!) is { } set)
                    session.Knows.Take(set);
        }
        foreach (var (node, session) in sessions)
        {
            if (session.Says.Next(table, plane.State.Node(new(node))!) is { } last)
                session.Knows.Take(last);
            Assert.That(session.Knows.Rows, Is.EqualTo(NetworkMirror.Of(Complete(node)).Rows), node);
        }
    }

    private void ChangeSomething(Random random)
    {
        var tasks = plane.State.Tasks.Values.ToArray();
        var services = plane.State.Services.Values.ToArray();
        var name = $"x{plane.State.Index}";
        switch (random.Next(12))
        {
            case 0:
                plane.AddNetworkedService(name, random.Next(2) == 0, Some(random, "my_net", "open", "other"));
                break;
            case 1 when services.Length > 3:
                plane.Apply(Change.Delete(services[random.Next(services.Length)]));
                break;
            case 2:
                var node = plane.State.Nodes.Values.ElementAt(random.Next(3));
                plane.SetNodeState(node.Id.Value, random.Next(3) == 0 ? NodeState.Down : NodeState.Ready);
                break;
            case 3:
                var containers = plane.State.Containers;
                plane.Apply(containers.Count > 3 ? Change.Delete(containers.Values.First()) : Change.Create(
                    new AttachedContainer
                    {
                        Endpoint = name, NodeId = new NodeId("two"),
                        Address = new NetworkAddress { Network = new("net-open"), Address = $"10.9.0.{name}" },
                    }));
                break;
            case 4 when tasks.Length > 0:
                plane.Apply(Change.Delete(tasks[random.Next(tasks.Length)]));
                break;
            case < 9 when tasks.Length > 0:
                var task = tasks[random.Next(tasks.Length)];
                if (random.Next(3) == 0)
                    plane.ChangeTask(task.Id.Value, now => now with { Desired = TaskState.Shutdown });
                else
                    plane.Report(task, TaskState.Running + (random.Next(3) * 64));
                break;
            default:
                if (services.Length > 0)
                    plane.AddNetworkedTask(
                        services[random.Next(services.Length)].Id, name, Some(random, "one", "two", "three")[^1],
                        TaskState.Starting);
                break;
        }
    }

    private static string[] Some(Random random, params string[] names)
    {
        random.Shuffle(names);
        return names[..(1 + random.Next(names.Length - 1))];
    }

    private NetworkUpdate Complete(string node) =>
        new SessionNetworks().Next(RouteTable.Of(plane.State), plane.State.Node(new(node))!)!;

    private string[] Concerned(RouteTable before, RouteTable after)
    {
        var impact = new RouteImpact(before.Routes, after);
        return [.. plane.State.Nodes.Values.Select(node => node.Id).Where(impact.Affects).Select(id => id.Value)];
    }
}
