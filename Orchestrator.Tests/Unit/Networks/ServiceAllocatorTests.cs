using Orchestrator.Control.Networks;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Networks;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ServiceAllocatorTests
{
    private readonly ControlPlane plane = new();

    [SetUp]
    public void Found() => plane.AddCluster();

    [Test]
    public void A_service_has_a_virtual_address_on_each_overlay_network_it_names()
    {
        var (one, two) = (plane.AddNetwork("one"), plane.AddNetwork("two", spec => spec with { Ipv6 = true }));
        var foreign = plane.AddNetwork("three", spec => spec with { Driver = "macvlan" });
        var service = Added("web", spec => On(spec, one, foreign, two) with { Endpoint = Published(80) });
        Assert.That(service.VirtualAddresses.Select(address => address.Network), Is.EqualTo(new[] { one.Id, two.Id, plane.State.IngressNetwork!.Id }));
        Assert.That(service.VirtualAddresses[0].Address, Does.StartWith("10.0.1."));
        Assert.That(service.VirtualAddresses[0].Address6, Does.StartWith("fd"), "for clients of published ports");
        Assert.That(service.VirtualAddresses[1].Address6, Does.StartWith("fd"));
    }

    [Test]
    public void A_service_that_only_publishes_has_one_on_ingress()
    {
        var service = Added("web", spec => spec with { Endpoint = Published(80) });
        Assert.That(service.VirtualAddresses.Single().Network, Is.EqualTo(plane.State.IngressNetwork!.Id));
        Assert.That(service.IngressPorts.Single().Published, Is.EqualTo(80));
    }

    [Test]
    public void Plain_dnsrr_and_host_port_services_have_no_virtual_address()
    {
        var network = plane.AddNetwork("one");
        Assert.That(Added("plain", spec => spec).VirtualAddresses, Is.Empty);
        Assert.That(
            Added("names", spec => On(spec, network) with { Endpoint = new() { Mode = EndpointMode.DnsRoundRobin } })
                .VirtualAddresses,
            Is.Empty);
        Assert.That(Added("host", spec => spec with { Endpoint = Published(81, PublishMode.Host) }).VirtualAddresses, Is.Empty);
    }

    [Test]
    public void Virtual_addresses_and_ports_survive_updates()
    {
        var (one, two) = (plane.AddNetwork("one"), plane.AddNetwork("two"));
        var before = Added("web", spec => On(spec, one) with { Endpoint = Published(0) });
        var after = Allocated(before with { Spec = On(before.Spec, two, one) });
        Assert.That(after.VirtualAddresses[1], Is.EqualTo(before.VirtualAddresses[0]));
        Assert.That(after.IngressPorts, Is.EqualTo(before.IngressPorts));
        Assert.That(before.IngressPorts.Single().Published, Is.InRange(30_000, 32_767));
    }

    [Test]
    public void An_assigned_ingress_port_avoids_host_published_ports()
    {
        var web = Added("web", spec => spec with { Endpoint = Published(0) });
        var first = web.IngressPorts[0].Published;
        plane.Apply(Change.Delete(web));
        Added("host", spec => spec with { Endpoint = Published(first, PublishMode.Host) });
        var second = Allocated(web).IngressPorts[0].Published;
        Assert.That(second, Is.EqualTo(first == 32_767 ? 30_000 : first + 1));
    }

    [TestCase(PublishMode.Ingress, PublishMode.Ingress, ExpectedResult = "port '8080' is already in use by service 'web' (id-web) as an ingress port")]
    [TestCase(PublishMode.Ingress, PublishMode.Host, ExpectedResult = "port '8080' is already in use by service 'web' (id-web) as an ingress port")]
    [TestCase(PublishMode.Host, PublishMode.Ingress, ExpectedResult = "port '8080' is already in use by service 'web' (id-web) as a host-published port")]
    [TestCase(PublishMode.Host, PublishMode.Host, ExpectedResult = null)]
    public string? A_port_conflict_names_the_other_service(PublishMode first, PublishMode second)
    {
        Added("web", spec => spec with { Endpoint = Published(8080, first) });
        return ProblemOf(spec => spec with { Endpoint = Published(8080, second) });
    }

    [Test]
    public void A_port_that_a_task_was_given_on_its_host_is_in_use()
    {
        plane.AddNode("a");
        Added("web", spec => spec with
        {
            Endpoint = new() { Ports = [new PortConfig { Target = 80, Published = 8000, PublishedEnd = 8009, Mode = PublishMode.Host }] },
        });
        plane.Settle();
        Assert.That(ProblemOf(spec => spec with { Endpoint = Published(8000) }), Does.EndWith("as a host-published port"));
        Assert.That(ProblemOf(spec => spec with { Endpoint = Published(8001) }), Is.Null);
    }

    [Test]
    public void Ports_of_the_cluster_itself_are_refused()
    {
        plane.AddNode("a", node => node with { ManagerAddress = "192.0.2.1:2377" });
        Assert.That(ProblemOf(spec => spec with { Endpoint = Published(2377) }),
            Is.EqualTo("port '2377' is already in use by the managers"));
        Assert.That(ProblemOf(spec => spec with
        {
            Endpoint = new() { Ports = [new PortConfig { Protocol = PortProtocol.Udp, Target = 1, Published = 4789 }] },
        }), Is.EqualTo("port '4789' is already in use for traffic between nodes"));
    }

    [Test]
    public void Missing_and_disallowed_networks_are_reported()
    {
        Assert.That(ProblemOf(spec => spec with { Template = spec.Template with { Networks = [new() { Network = "gone" }] } }),
            Is.EqualTo("network gone not found"));
        Assert.That(ProblemOf(spec => On(spec, plane.State.IngressNetwork!)),
            Is.EqualTo("Service cannot be explicitly attached to the ingress network \"ingress\""));
        plane.Apply(Change.Delete(plane.State.IngressNetwork!));
        Assert.That(ProblemOf(spec => spec with { Endpoint = Published(80) }),
            Does.StartWith("service needs ingress network, but no ingress network is present"));
    }

    [Test]
    public void A_full_network_is_reported()
    {
        var small = plane.AddNetwork("small", spec => spec with { Pools = [new AddressPool { Subnet = "10.7.0.0/29" }] });
        for (var at = 0; at < 5; at++)
            Added($"s{at}", spec => On(spec, small));
        var given = plane.State.Services.Values.Select(service => service.VirtualAddresses.Single().Address);
        Assert.That(given, Is.EquivalentTo(new[] { "10.7.0.2", "10.7.0.3", "10.7.0.4", "10.7.0.5", "10.7.0.6" }));
        Assert.That(ProblemOf(spec => On(spec, small)),
            Does.StartWith("network small (10.7.0.0/29) has no address left for a service"));
    }

    private static EndpointSpec Published(uint port, PublishMode mode = PublishMode.Ingress) =>
        new() { Ports = [new PortConfig { Target = 80, Published = port, Mode = mode }] };

    private static ServiceSpec On(ServiceSpec spec, params SwarmNetwork[] networks) => spec with
    {
        Template = spec.Template with
        {
            Networks = [.. networks.Select(network => new NetworkAttachment { Network = network.Id.Value })],
        },
    };

    private Service Added(string name, Func<ServiceSpec, ServiceSpec> change)
    {
        var id = plane.AddService(name, 1, change);
        return plane.State.Service(id)!;
    }

    private Service Allocated(Service wanted)
    {
        Assert.That(ServiceAllocator.TryAllocate(plane.State, wanted, out var service, out var problem), Is.True, problem);
        return service!;
    }

    private string? ProblemOf(Func<ServiceSpec, ServiceSpec> change)
    {
        var spec = new ServiceSpec { Name = "other", Template = new TaskTemplate { Container = new ContainerSpec { Image = "app:1" } } };
        ServiceAllocator.TryAllocate(plane.State, new Service { Id = new ServiceId("other"), Spec = change(spec) }, out _, out var problem);
        return problem;
    }
}
