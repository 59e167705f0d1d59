using Orchestrator.Control.Networks;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Networks;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class SubnetTests
{
    private readonly ControlPlane plane = new();

    [SetUp]
    public void Found() => plane.AddCluster();

    [Test]
    public void Networks_get_one_subnet_after_the_other_and_ingress_has_the_first()
    {
        var subnets = new[] { plane.State.IngressNetwork!, plane.AddNetwork("one"), plane.AddNetwork("two") }
            .Select(network => $"{network.Number} {network.Subnet} {network.Gateway}");
        Assert.That(subnets, Is.EqualTo(new[]
        {
            "1 10.0.0.0/24 10.0.0.1", "2 10.0.1.0/24 10.0.1.1", "3 10.0.2.0/24 10.0.2.1",
        }));
    }

    [Test]
    public void A_freed_subnet_is_reused_but_a_network_number_is_not()
    {
        plane.Apply(Change.Delete(plane.AddNetwork("one")));
        var two = plane.AddNetwork("two");
        Assert.That((two.Subnet, two.Number), Is.EqualTo(("10.0.1.0/24", 3)));
    }

    [Test]
    public void Auxiliary_addresses_are_never_allocated()
    {
        var reserved = StringMap.Empty.Add("nas", "10.1.0.2").Add("printer", "10.1.0.4");
        var network = plane.AddNetwork("one", spec => spec with { Pools = [new AddressPool { Subnet = "10.1.0.0/29", Reserved = reserved }] });
        var given = Enumerable.Range(0, 3).Select(number =>
        {
            Assert.That(FreeAddress.TryFind(plane.State, network, $"owner{number}", out var address), Is.True);
            plane.Apply(Change.Create(new AttachedContainer { Endpoint = $"owner{number}", NodeId = new NodeId("n"), Address = address! }));
            return address!.Address;
        }).ToArray();
        Assert.That(given, Is.EquivalentTo(new[] { "10.1.0.3", "10.1.0.5", "10.1.0.6" }));
        Assert.That(FreeAddress.TryFind(plane.State, network, "owner4", out _), Is.False);
    }

    [TestCase("x", "invalid auxiliary address nas=x: invalid address")]
    [TestCase("10.2.0.1", "invalid auxiliary address nas=10.2.0.1: parent subnet 10.1.0.0/24 doesn't contain this address")]
    [TestCase("10.1.0.1", "invalid auxiliary address nas=10.1.0.1: the gateway uses it; set another with --gateway")]
    public void An_invalid_auxiliary_address_is_rejected(string address, string expected)
    {
        var pool = new AddressPool { Subnet = "10.1.0.0/24", Reserved = StringMap.Empty.Add("nas", address) };
        var wanted = new SwarmNetwork { Id = new NetworkId("n"), Spec = new NetworkSpec { Name = "n", Pools = [pool] } };
        Assert.That(Subnets.TryAllocate(plane.State, wanted, out _, out var problem), Is.False);
        Assert.That(problem, Is.EqualTo(expected));
    }

    [Test]
    public void Requested_subnets_and_gateways_are_used()
    {
        var network = plane.AddNetwork("one", spec => spec with
        {
            Ipv6 = true,
            Pools =
            [
                new AddressPool { Subnet = "172.20.0.0/16", Range = "172.20.5.0/24", Gateway = "172.20.0.9" },
                new AddressPool { Subnet = "2001:DB8:0::/64" },
            ],
        });
        Assert.That(
            (network.Subnet, network.Gateway, network.Subnet6, network.Gateway6),
            Is.EqualTo(("172.20.0.0/16", "172.20.0.9", "2001:db8::/64", "2001:db8::1")));
    }

    [Test]
    public void Ipv6_subnets_are_unique_local_and_distinct()
    {
        var one = plane.AddNetwork("one", spec => spec with { Ipv6 = true });
        var two = plane.AddNetwork("two", spec => spec with { Ipv6 = true });
        Assert.That(one.Subnet6, Does.Match("^fd[0-9a-f]{2}(:[0-9a-f]{1,4}){2}:2::/64$"));
        Assert.That(two.Subnet6, Is.EqualTo(one.Subnet6.Replace(":2::", ":3::", StringComparison.Ordinal)));
        Assert.That(one.Gateway6, Is.EqualTo(one.Subnet6.Replace("::/64", "::1", StringComparison.Ordinal)));
    }

    [TestCase("10.1.0.0", ExpectedResult = "invalid subnet 10.1.0.0: invalid CIDR block notation, expected a block such as 10.1.0.0/24")]
    [TestCase("10.1/16", ExpectedResult = "invalid subnet 10.1/16: invalid CIDR block notation, expected a block such as 10.1.0.0/24")]
    [TestCase("10.1.0.0/33", ExpectedResult = "invalid subnet 10.1.0.0/33: invalid CIDR block notation, expected a block such as 10.1.0.0/24")]
    [TestCase("10.1.0.5/24", ExpectedResult = "invalid subnet 10.1.0.5/24: it should be 10.1.0.0/24")]
    [TestCase("10.1.0.0/30", ExpectedResult = "invalid subnet 10.1.0.0/30: it is too small, expected /29 or larger")]
    [TestCase("169.254.8.0/24", ExpectedResult = "invalid subnet 169.254.8.0/24: it overlaps 169.254.0.0/16, which is reserved for routing between nodes")]
    [TestCase("0.0.0.0/0", ExpectedResult = "invalid subnet 0.0.0.0/0: it overlaps 0.0.0.0/8, which is reserved for unspecified addresses")]
    [TestCase("10.0.0.128/25", ExpectedResult = "invalid subnet 10.0.0.128/25: it overlaps 10.0.0.0/24 of network ingress")]
    [TestCase("fd00::/64", ExpectedResult = "invalid subnet fd00::/64: IPv6 is not enabled on the network (--ipv6)")]
    [TestCase("10.1.0.0/24", "10.1.1.0/25", ExpectedResult = "invalid ip-range 10.1.1.0/25: parent subnet 10.1.0.0/24 doesn't contain ip-range")]
    [TestCase("10.1.0.0/24", "10.1.0.0/16", ExpectedResult = "invalid ip-range 10.1.0.0/16: CIDR block is bigger than its parent subnet 10.1.0.0/24")]
    [TestCase("10.1.0.0/24", "10.1.0.7/25", ExpectedResult = "invalid ip-range 10.1.0.7/25: it should be 10.1.0.0/25")]
    [TestCase("10.1.0.0/24", "10.1.0.0/31", ExpectedResult = "invalid ip-range 10.1.0.0/31: it leaves no address for a task")]
    [TestCase("10.1.0.0/24", "", "10.1.1.1", ExpectedResult = "invalid gateway 10.1.1.1: parent subnet 10.1.0.0/24 doesn't contain this address")]
    [TestCase("10.1.0.0/24", "", "10.1.0.0", ExpectedResult = "invalid gateway 10.1.0.0: the first and last addresses of 10.1.0.0/24 are reserved")]
    [TestCase("10.1.0.0/24", "", "fd00::1", ExpectedResult = "invalid gateway fd00::1: parent subnet is an IPv4 block")]
    [TestCase("", "", "10.1.0.1", ExpectedResult = "invalid gateway 10.1.0.1: it requires a subnet that contains it (--subnet)")]
    public string What_is_wrong_is_told(string subnet, string range = "", string gateway = "") =>
        ProblemOf(new AddressPool { Subnet = subnet, Range = range, Gateway = gateway });

    [Test]
    public void Auxiliary_addresses_are_validated()
    {
        AddressPool With(string address) =>
            new() { Subnet = "10.1.0.0/29", Reserved = StringMap.Empty.Add("printer", address) };
        Assert.That(ProblemOf(With("10.2.0.4")),
            Is.EqualTo("invalid auxiliary address printer=10.2.0.4: parent subnet 10.1.0.0/29 doesn't contain this address"));
        Assert.That(ProblemOf(With("printer")), Is.EqualTo("invalid auxiliary address printer=printer: invalid address"));
        Assert.That(ProblemOf(With("10.1.0.2") with { Range = "10.1.0.2/32" }),
            Is.EqualTo("invalid ip-range 10.1.0.2/32: it leaves no address for a task"));
        Assert.That(ProblemOf(new AddressPool { Reserved = StringMap.Empty.Add("printer", "10.1.0.2") }),
            Is.EqualTo("invalid auxiliary address 10.1.0.2: it requires a subnet that contains it (--subnet)"));
    }

    [Test]
    public void A_network_has_one_subnet_of_each_family() => Assert.That(
        ProblemOf(new AddressPool { Subnet = "10.1.0.0/24" }, new AddressPool { Subnet = "10.2.0.0/24" }),
        Is.EqualTo("invalid subnet 10.2.0.0/24: a network can have only one IPv4 subnet, and 10.1.0.0/24 is already specified"));

    [Test]
    public void Pools_that_run_out_say_so()
    {
        plane.ChangeCluster(cluster => cluster with
        {
            Spec = cluster.Spec with { AddressPools = ["10.0.0.0/24", "10.9.0.0/27"], SubnetSize = 28 },
        });
        Assert.That(plane.AddNetwork("one").Subnet, Is.EqualTo("10.9.0.0/28"), "ingress has all of the first pool");
        plane.AddNetwork("two");
        Assert.That(ProblemOf(), Is.EqualTo("could not find an available, non-overlapping IPv4 subnet: all of 10.0.0.0/24, "
            + "10.9.0.0/27 are in use, /28 each; remove unused networks (swarmnet network prune), or choose a subnet "
            + "outside the pools with --subnet"));
        Assert.That(plane.AddNetwork("three", spec => spec with { Pools = [new AddressPool { Subnet = "10.8.0.0/24" }] }).Subnet,
            Is.EqualTo("10.8.0.0/24"));
    }

    [Test]
    public void A_subnet_with_the_hosts_own_addresses_is_taken_last()
    {
        plane.ChangeCluster(cluster => cluster with { Spec = cluster.Spec with { AddressPools = ["10.4.0.0/23"] } });
        plane.AddNode("a", node => node with { Status = node.Status with { Address = "10.4.0.17" } });
        Assert.That(new[] { plane.AddNetwork("one").Subnet, plane.AddNetwork("two").Subnet },
            Is.EqualTo(new[] { "10.4.1.0/24", "10.4.0.0/24" }));
    }

    [Test]
    public void A_macvlan_network_gets_a_number_but_no_subnet()
    {
        var network = plane.AddNetwork("one", spec => spec with { Driver = "macvlan", ConfigFrom = "own" });
        Assert.That((network.Number, network.Subnet, network.Gateway), Is.EqualTo((2, "", "")));
    }

    [TestCase(24, "10.0.0.0/8", "192.168.0.0/16", ExpectedResult = null)]
    [TestCase(30, "10.0.0.0/8", ExpectedResult = "invalid default address pool mask length 30: expected 1 to 29")]
    [TestCase(24, "10.0.0.0/8", "10.5.0.0/16", ExpectedResult = "invalid default address pool 10.5.0.0/16: it overlaps 10.0.0.0/8")]
    [TestCase(24, "10.0.0.0/25", ExpectedResult = "invalid default address pool 10.0.0.0/25: it is smaller than a single /24 subnet")]
    [TestCase(24, "2001:db8::/32", ExpectedResult = "invalid default address pool 2001:db8::/32: expected an IPv4 block")]
    public string? Pools_are_checked(int size, params string[] pools) => Subnets.ProblemOfPools([.. pools], size);

    private string ProblemOf(params AddressPool[] pools)
    {
        var wanted = new SwarmNetwork
        {
            Id = new NetworkId("x"), Spec = new NetworkSpec { Name = "x", Pools = [.. pools] },
        };
        Assert.That(Subnets.TryAllocate(plane.State, wanted, out _, out var problem), Is.False);
        return problem!;
    }
}
