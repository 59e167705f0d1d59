using System.Net;
using Orchestrator.NodeAgent.Networks.Firewall.InputRules;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>The files in Testdata/firewalls are listings of real ufw, firewalld and nft, without unrelated chains.</summary>
internal sealed class HostFilterTests
{
    private static readonly FirewallListings Host = new()
    {
        Devices =
        [
            new("lo", 65536, [IPAddress.IPv6Loopback]) { Index = 1 },
            new("eth0", 1500, [IPAddress.Parse("2001:db8::1")]) { Index = 2 },
            new("br-0123456789ab", 1500, []) { Index = 3 },
            new("veth1", 1500, []) { Index = 4, HasMaster = true },
            new("br-lan", 1500, []) { Index = 5 },
        ],
        Uplinks = ["eth0"],
    };

    [TestCase(true, false, false), TestCase(true, true, true), TestCase(false, false, true)]
    public void A_device_that_is_not_set_up_is_no_interface_of_the_host(bool isDisabled, bool hasAddress, bool counts)
    {
        var addresses = hasAddress ? [IPAddress.Parse("192.0.2.7")] : ImmutableArray<IPAddress>.Empty;
        var devices = Host.Devices.Add(new("veth2", 1500, addresses) { Index = 9, IsDisabled = isDisabled });
        Assert.That(HostFilter.Of(Host with { Devices = devices }).Devices.ContainsKey(9), Is.EqualTo(counts));
    }

    [Test]
    public void A_host_without_a_firewall_closes_nothing_and_only_the_engines_bridges_are_local()
    {
        var filter = HostFilter.Of(Host with { Iptables = ["-P INPUT ACCEPT", "-A INPUT -s 192.0.2.0/24 -j DROP"] });
        Assert.That(filter.Report, Is.Empty);
        Assert.That(filter.Devices.Values, Is.EqualTo(["eth0", "br-lan"]));
        Assert.That(filter.EngineBridges, Is.EqualTo(["br-0123456789ab"]));
    }

    [Test]
    public void Ufw_opens_the_ports_that_its_rules_name()
    {
        var filter = HostFilter.Of(Host with
        {
            Iptables = Read("ufw-iptables.txt").Split('\n'), Ip6tables = Read("ufw-ip6tables.txt").Split('\n'),
        });
        Assert.That(Commands(filter, "22,80,443,3000,5432,8081,8090,9005/udp,8091/udp"), Is.Empty);
        Assert.That(Commands(filter, "8080,8085,9010-9012/udp"),
            Is.EqualTo(["ufw allow 8080/tcp", "ufw allow 8085/tcp", "ufw allow 9011:9012/udp"]));
        Assert.That(filter.ForwardRules4.Split('\n'), Is.EqualTo(
        [
            "ip saddr 192.0.2.66/32 return", "tcp dport { 8090 } accept",
            "iifname \"eth0\" ip saddr 192.0.2.0/24 udp dport { 8091 } accept",
        ]));
    }

    [Test]
    public void Firewalld_is_opened_in_the_zone_of_the_default_route()
    {
        var filter = HostFilter.Of(Host with { NftJson = Read("firewalld.json") });
        Assert.That(Commands(filter, "22,80,5432,8081,9005/udp"), Is.Empty);
        Assert.That(Commands(filter, "443"), Is.EqualTo(
            ["firewall-cmd --zone=public --add-port=443/tcp", "firewall-cmd --permanent --zone=public --add-port=443/tcp"]));
    }

    [Test]
    public void An_nftables_chain_is_named_in_its_command()
    {
        var filter = HostFilter.Of(Host with { NftJson = Read("nftables.json") });
        Assert.That(Commands(filter, "22,25,53,53/udp,5432,7005,60001/udp"), Is.Empty);
        Assert.That(Commands(filter, "26"), Is.EqualTo(["nft insert rule inet filter input tcp dport 26 accept"]));
        Assert.That(filter.Report.Where(one => !one.ClosedAmong(PortSet.Parse("3478/udp")!).IsEmpty).Select(one => one.IsIpv6),
            Is.EqualTo([true]));
    }

    [TestCase("-P INPUT DROP", ExpectedResult = true)]
    [TestCase("-A INPUT -m comment --comment \"a -j ACCEPT\" -j REJECT --reject-with icmp-host-prohibited", ExpectedResult = true)]
    [TestCase("-A INPUT -i eth0 -p tcp -m tcp --dport 8080 -j DROP", ExpectedResult = true)]
    [TestCase("-A INPUT -i eth1 -p tcp -m tcp --dport 8080 -j DROP", ExpectedResult = false)]
    [TestCase("-P INPUT DROP|-A INPUT -s 10.0.0.0/8 -j ACCEPT|-A INPUT -i wg0 -j ACCEPT", ExpectedResult = true)]
    [TestCase("-P INPUT DROP|-A INPUT -i eth+ -j ACCEPT", ExpectedResult = false)]
    [TestCase("-P INPUT DROP|-A INPUT -p tcp -m multiport --dports 22,8000:8100 -j ACCEPT", ExpectedResult = false)]
    [TestCase("-P INPUT DROP|-A INPUT -p udp -m udp --dport 8080 -j ACCEPT", ExpectedResult = true)]
    [TestCase("-A INPUT -p tcp -m tcp ! --dport 22 -j DROP", ExpectedResult = true)]
    [TestCase("-A INPUT -d 127.0.0.0/8 ! -i lo -j REJECT", ExpectedResult = false)]
    [TestCase("-N geo|-A INPUT -j geo|-A geo -m set --match-set home src -j RETURN|-A geo -j DROP", ExpectedResult = false)]
    public bool An_INPUT_chain_closes_a_port(string rules) =>
        Commands(HostFilter.Of(Host with { Iptables = rules.Split('|') }), "8080")
            .Contains("iptables -I INPUT -p tcp --dport 8080 -j ACCEPT");

    [TestCase("-A FORWARD -o sn0 -p tcp -m tcp --dport 80 -j ACCEPT", ExpectedResult = "tcp dport { 80 } accept")]
    [TestCase("-A DOCKER-USER -p tcp -m conntrack --ctorigdstport 80 --ctdir ORIGINAL -j RETURN", ExpectedResult = "tcp dport { 80 } accept")]
    [TestCase("-A FORWARD -s 10.8.0.0/24 -j ACCEPT", ExpectedResult = "ip saddr 10.8.0.0/24 accept")]
    [TestCase("-A FORWARD -j ACCEPT|-A FORWARD -i eth0 -j ACCEPT|-A FORWARD -o sn0 -j ACCEPT", ExpectedResult = "")]
    [TestCase("-A DOCKER-USER -s 10.0.0.0/8 -j RETURN", ExpectedResult = "")]
    [TestCase("-A FORWARD -o virbr0 -p tcp -m tcp --dport 80 -j ACCEPT", ExpectedResult = "")]
    [TestCase("-A FORWARD -d 192.168.1.5/32 -p tcp -m tcp --dport 80 -j ACCEPT", ExpectedResult = "")]
    [TestCase("-A FORWARD -p tcp -m tcp --dport 80 -m set --match-set home src -j ACCEPT", ExpectedResult = "")]
    [TestCase("-N a|-A FORWARD -p tcp --dport 80 -j a|-A a ! -s 10.0.0.0/8 -j RETURN|-A a -j ACCEPT", ExpectedResult = "")]
    [TestCase("-N DOCKER|-A FORWARD -j DOCKER|-A DOCKER -p tcp -m tcp --dport 80 -j ACCEPT", ExpectedResult = "")]
    public string Only_an_explicit_forward_rule_opens_a_port(string rules) =>
        HostFilter.Of(Host with { Iptables = ["-N DOCKER-USER", "-A FORWARD -j DOCKER-USER", .. rules.Split('|')] }).ForwardRules4;

    private static string[] Commands(HostFilter filter, string ports) =>
        [.. filter.Report.SelectMany(one => one.CommandsToOpen(one.ClosedAmong(PortSet.Parse(ports)!))).Distinct()];

    private static string Read(string name) =>
        File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Testdata", "firewalls", name));
}
