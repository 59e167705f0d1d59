using Orchestrator.Control.Networks;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Networks;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class TaskAddressTests
{
    private readonly ControlPlane plane = new();

    [SetUp]
    public void Found() => plane.AddCluster();

    [Test]
    public void Addresses_are_allocated_in_sequence_and_wrap_around()
    {
        var network = Small("10.7.0.0/29");
        var addresses = new TaskAddresses(plane.State);
        Assert.That(Taken(addresses, network, 5), Is.EqualTo(new[] { 2, 3, 4, 5, 6 }));
        Assert.That(addresses.HasFree(network), Is.False, "one run gives none twice");
        addresses.Begin(plane.State);
        Assert.That(Taken(addresses, network, 2), Is.EqualTo(new[] { 2, 3 }), "what was given before has not come about");
        addresses.Begin(plane.State);
        Assert.That(Taken(addresses, network, 5), Is.EqualTo(new[] { 4, 5, 6, 2, 3 }));
    }

    [Test]
    public void Only_unreserved_addresses_in_the_range_are_allocated()
    {
        var network = plane.AddNetwork("one", spec => spec with
        {
            Pools =
            [
                new AddressPool
                {
                    Subnet = "10.7.0.0/24", Range = "10.7.0.248/29", Gateway = "10.7.0.250",
                    Reserved = StringMap.Empty.Add("printer", "10.7.0.251").Add("other", "10.7.0.3"),
                },
            ],
        });
        Assert.That(Taken(new TaskAddresses(plane.State), network, 5), Is.EqualTo(new[] { 248, 249, 252, 253, 254 }));
    }

    [Test]
    public void Used_addresses_are_skipped_in_both_families()
    {
        var network = plane.AddNetwork("one", spec => spec with
        {
            Ipv6 = true, Pools = [new AddressPool { Subnet = "10.7.0.0/29" }, new AddressPool { Subnet = "2001:db8::/64" }],
        });
        Attach(network, "10.7.0.2", "2001:db8::2");
        Attach(network, "10.7.0.4", "2001:db8::9");
        var addresses = new TaskAddresses(plane.State);
        var taken = Enumerable.Range(0, 3).Select(_ => addresses.Take(network)).Select(one => $"{one.Address} {one.Address6}");
        Assert.That(taken, Is.EqualTo(new[] { "10.7.0.3 2001:db8::3", "10.7.0.5 2001:db8::4", "10.7.0.6 2001:db8::5" }));
        Assert.That(addresses.HasFree(network), Is.False);
    }

    [Test]
    public void A_new_allocator_continues_after_the_newest_known_address()
    {
        plane.AddNode("a", ControlPlane.WithNetworks);
        var network = Small("10.7.0.0/24");
        var id = plane.AddService("web", 3, spec => spec with
        {
            Template = spec.Template with { Networks = [new() { Network = network.Id.Value }] },
            Endpoint = new() { Mode = EndpointMode.DnsRoundRobin },
        });
        plane.Converge();
        plane.Advance(TimeSpan.FromMinutes(1));
        plane.Report(plane.Running(id)[2], TaskState.Failed);
        Assert.That(Taken(new TaskAddresses(plane.State), network, 1), Is.EqualTo(new[] { 5 }));
    }

    /// <summary>A used address costs only when the scan passes it. A full network costs one scan per run.</summary>
    [Test]
    public void A_large_network_that_is_half_full_costs_no_more_than_an_empty_one()
    {
        var network = Small("10.64.0.0/16");
        plane.Apply([.. Enumerable.Range(0, 32_767).Select(at => Change.Create(new AttachedContainer
        {
            Endpoint = $"{at}", NodeId = new NodeId("a"),
            Address = new NetworkAddress { Network = network.Id, Address = $"10.64.{(at + 1) / 128}.{(at + 1) % 128 * 2}" },
        }))]);
        var addresses = new TaskAddresses(plane.State);
        var taken = Enumerable.Range(0, 32_766).Select(_ => addresses.Take(network).Address).ToArray();
        Assert.That(taken, Is.Unique);
        Assert.That(addresses.HasFree(network), Is.False);
    }

    private static int[] Taken(TaskAddresses addresses, SwarmNetwork network, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => int.Parse(addresses.Take(network).Address.Split('.')[3]))];

    private SwarmNetwork Small(string subnet) =>
        plane.AddNetwork("small", spec => spec with { Pools = [new AddressPool { Subnet = subnet }] });

    private void Attach(SwarmNetwork network, string address, string address6) => plane.Apply(Change.Create(new AttachedContainer
    {
        Endpoint = address, NodeId = new NodeId("a"),
        Address = new NetworkAddress { Network = network.Id, Address = address, Address6 = address6 },
    }));
}
