using System.Net;
using Orchestrator.Core.Primitives.Firewalls;

namespace Orchestrator.Tests.Unit.Doctor;

public sealed class ActiveFirewallTests
{
    private const string Routes = "route=default via 192.0.2.1 dev eth0\nroute=10.0.0.0/24 dev eth1 proto kernel\n";
    private const string Allow = "allow from 10.0.0.2 to any port 4789 proto udp";

    private static readonly RequiredPorts Worker = new([IPAddress.Parse("10.0.0.2")], 4789);

    [Test]
    public void An_inactive_firewall_is_ignored() => Assert.That(ActiveFirewall.Parse("ufw=Status: inactive\n" + Routes), Is.Empty);

    [TestCase("22/tcp (OpenSSH)  ALLOW IN  Anywhere", "ufw " + Allow)]
    [TestCase("4789/tcp  ALLOW IN  Anywhere", "ufw " + Allow)]
    [TestCase("4789/udp  ALLOW IN  10.0.0.3", "ufw " + Allow)]
    [TestCase("4789/udp  ALLOW FWD  Anywhere", "ufw " + Allow)]
    [TestCase("4789/udp (v6)  ALLOW IN  Anywhere (v6)", "ufw " + Allow)]
    [TestCase("Anywhere on eth0  ALLOW IN  Anywhere", "ufw " + Allow)]
    [TestCase("4789/udp  DENY IN  10.0.0.2", "ufw " + Allow)]
    [TestCase("4789  DENY IN  Anywhere|Anywhere  ALLOW IN  10.0.0.2", "ufw prepend " + Allow)]
    [TestCase("Anywhere on eth1  ALLOW IN  Anywhere", "")]
    [TestCase("Anywhere  ALLOW IN  10.0.0.0/24  # cluster", "")]
    [TestCase("10.0.0.1 53,4789:4790/udp ALLOW IN  10.0.0.2", "")]
    [TestCase("Default: allow (incoming), allow (outgoing), deny (routed)", "")]
    public void The_first_matching_rule_of_ufw_decides(string rules, string expected) =>
        Assert.That(string.Join('|', Read("ufw", $"Status: active|{rules}").CommandsFor(Worker)), Is.EqualTo(expected));

    [Test]
    public void The_commands_have_the_ports_of_the_cluster() => Assert.That(
        Read("ufw", "Status: active").CommandsFor(Worker with { ClusterPort = 7000, DataPort = 5000, UnencryptedPeers = Worker.Peers }),
        Is.EqualTo([
            "ufw allow 7000/tcp", "ufw allow from 10.0.0.2 to any port 5000 proto udp", "ufw allow from 10.0.0.2 to any port 5001 proto udp"]));

    [TestCase("public|  ports: 4789/tcp", "public")]
    [TestCase("public|  ports: 4789/udp|internal (active)|  interfaces: eth1", "internal")]
    [TestCase("public|  interfaces: eth1|work (active)|  sources: 10.0.0.0/8", "work")]
    [TestCase("public|  ports: 4000-5000/udp", null)]
    [TestCase("public|  services: ssh docker-swarm", null)]
    [TestCase("public|\trule family=\"ipv4\" source address=\"10.0.0.2\" port port=\"4789\" protocol=\"udp\" accept", null)]
    public void Firewalld_is_opened_in_the_zone_of_the_peer(string zones, string? zone)
    {
        var change = $"--zone={zone} --add-rich-rule='rule family=ipv4 source address=10.0.0.2 port port=4789 protocol=udp accept'";
        string[] expected = zone is null ? [] : [$"firewall-cmd {change}", $"firewall-cmd --permanent {change}"];
        Assert.That(Read("zones", $"trusted|  target: ACCEPT|  interfaces: sn0 sn1|{zones}").CommandsFor(Worker), Is.EqualTo(expected));
    }

    private static ActiveFirewall Read(string key, string lines) => ActiveFirewall.Parse(
        $"{Routes}default-zone=public\n{string.Join('\n', lines.Split('|').Select(line => $"{key}={line}"))}").Single();
}
