using Orchestrator.Control;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Networks;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class NetworkGrowthTests
{
    private readonly ControlPlane plane = new();

    [SetUp]
    public void Found()
    {
        plane.AddCluster();
        AddNode("a", 1);
    }

    [Test]
    public void A_network_doubles_past_its_neighbours_and_running_tasks_keep_their_addresses()
    {
        var service = Fill();
        plane.AddNetwork("next");
        var before = Addresses(service);
        Grow();
        Grow();
        Assert.That(plane.State.NetworkNamed("net")!.ExtraSubnets, Is.EqualTo(new[] { "10.0.3.0/24", "10.0.4.0/23" }));
        Assert.That(Addresses(service), Has.Length.EqualTo(600).And.SupersetOf(before));
        Assert.That(Decide(), Is.Empty);
        Assert.That(plane.AddNetwork("later").Subnet, Is.EqualTo("10.0.6.0/24"));
    }

    [Test]
    public void A_subnet_that_another_network_took_meanwhile_is_refused()
    {
        Fill();
        var growth = Decide().Single();
        plane.AddNetwork("faster");
        Assert.That(plane.Propose(growth).Rejection, Is.Not.Null);
    }

    [Test]
    public void Nothing_grows_with_an_explicit_subnet()
    {
        Fill("10.7.0.0/24");
        Assert.That(Decide(), Is.Empty);
    }

    [TestCase("10.7.0.0/24")]
    [TestCase("10.7.0.0/024")]
    public void A_service_does_not_grow_a_full_network_with_an_explicit_subnet(string subnet)
    {
        Fill(subnet);
        plane.AddNetwork("stated", spec => spec with { Pools = [new AddressPool { Subnet = "10.8.0.0/24" }] });
        plane.AddNetwork("empty");
        Assert.That(GrowthFor("net", "stated", "empty"), Is.Empty);
    }

    [Test]
    public void A_service_grows_only_its_full_automatic_network()
    {
        Fill();
        plane.AddNetwork("stated", spec => spec with { Pools = [new AddressPool { Subnet = "10.8.0.0/24" }] });
        plane.AddNetwork("empty");
        Assert.That(GrowthFor("net", "stated", "empty"), Is.EqualTo(["net"]));
    }

    [TestCase(true, "", "10.80.0.0/24")]
    [TestCase(true, "10.0.0.0/8", "172.16.0.0/24")]
    [TestCase(false, "10.0.0.0/8", "10.80.0.0/24")]
    public void Only_a_pool_that_the_user_has_not_chosen_gives_way_to_routes(bool isDefault, string route, string subnet)
    {
        plane.ChangeCluster(cluster => cluster with { Spec = cluster.Spec with { AddressPools = [Defaults.AddressPool], HasDefaultPools = isDefault } });
        AddNode("b", 2, route);
        Assert.That(plane.AddNetwork("net").Subnet, Is.EqualTo(subnet));
    }

    [Test]
    public void An_outdated_node_holds_growth_back_and_gets_no_task_of_a_grown_network()
    {
        var service = Fill();
        AddNode("old", 2);
        plane.ChangeNode("old", ControlPlane.Outdated);
        Assert.That(Decide(), Is.Empty);
        plane.SetNodeState("old", NodeState.Down);
        plane.Propose(Decide().Single());
        plane.SetNodeState("old", NodeState.Ready);
        plane.Converge();
        Assert.That(Addresses(service), Has.Length.EqualTo(506));
        Assert.That(plane.State.TasksOn(new NodeId("old")).Values, Is.Empty);
    }

    [Test]
    public void A_controller_notices_new_addresses_and_retries_a_growth_that_was_not_stored()
    {
        var (controller, checks) = (new NetworkController(), 0);
        Assert.That(Check(), Is.Empty);
        Fill();
        Assert.That(Check(), Is.Not.Empty);
        plane.Propose(Check().Single());
        Assert.That(Check(), Is.Empty);

        ImmutableArray<Transaction> Check() =>
            controller.Decide(new ReconcileContext(plane.State, plane.Now.AddSeconds(++checks), plane.Ids), "").Parts;
    }

    [TestCase("", "10.0.1.128/25", "10.0.2.0/24")]
    [TestCase("", "10.0.0.0/16 10.1.0.7/32", "10.1.1.0/24")]
    [TestCase("", "10.0.0.0/8 172.16.0.0/24", "172.16.1.0/24")]
    [TestCase("10.0.0.0/16", "10.0.0.0/8 10.0.1.0/24", "10.0.2.0/24")]
    public void Automatic_subnets_avoid_the_routes_of_every_node(string pool, string routes, string subnet)
    {
        plane.ChangeCluster(cluster => cluster with { Spec = cluster.Spec with { AddressPools = pool == "" ? [] : [pool] } });
        AddNode("b", 2, routes.Split(' '));
        Assert.That(plane.AddNetwork("net").Subnet, Is.EqualTo(subnet));
    }

    [Test]
    public void Ingress_avoids_the_routes_of_the_founder_and_doctor_reports_those_of_later_nodes()
    {
        var node = AddNode("b", 2, "10.0.0.0/16");
        var ingress = IngressNetwork.New(StateSnapshot.Empty, plane.State.Cluster!, new NetworkId("new"), plane.Now, node);
        Assert.That(ingress.Network.Subnet, Is.EqualTo("10.1.0.0/24"));
        Assert.That(
            Orchestrator.Manager.Api.Doctor.NetworkDiagnosis.Of(plane.State).Single().Summary,
            Is.EqualTo("subnet 10.0.0.0/24 of network ingress overlaps the route to 10.0.0.0/16 on node b"));
    }

    /// <returns>the names of the networks that grow for a new service on these networks</returns>
    private string[] GrowthFor(params string[] networks)
    {
        var template = new TaskTemplate
        {
            Container = new ContainerSpec { Image = "app" },
            Networks = [.. networks.Select(name => new NetworkAttachment { Network = plane.State.NetworkNamed(name)!.Key })],
        };
        var service = new Service { Id = new ServiceId("new"), Spec = new ServiceSpec { Name = "new", Template = template } };
        var isAllocated = ServiceAllocator.TryAllocateGrowing(plane.State, service, out _, out var growth, out var problem);
        Assert.That(isAllocated, Is.EqualTo(!growth.IsEmpty), problem);
        return [.. growth.Select(change => change.Value).OfType<SwarmNetwork>().Select(network => network.Spec.Name)];
    }

    private Node AddNode(string name, int number, params string[] routes) => plane.AddNode(name, node => node with
    {
        Number = number,
        Description = node.Description with { Networking = new() { Routes = [.. routes] } },
    });

    private ServiceId Fill(string subnet = "")
    {
        plane.AddNetwork("net", spec => spec with { Pools = [new AddressPool { Subnet = subnet }] });
        var service = plane.AddNetworkedService("web", publishes: false, "net");
        plane.Scale(service, 600);
        plane.Converge();
        Assert.That(Addresses(service), Has.Length.EqualTo(252));
        return service;
    }

    private string[] Addresses(ServiceId service) =>
        [.. plane.Running(service).SelectMany(task => task.Addresses, (task, address) => $"{task.Id} {address.Address}")];

    private ImmutableArray<Transaction> Decide() =>
        new NetworkController().Decide(new ReconcileContext(plane.State, plane.Now, plane.Ids), "").Parts;

    private void Grow()
    {
        plane.Propose(Decide().Single());
        plane.Converge();
    }
}
