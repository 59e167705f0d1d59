using Orchestrator.NodeAgent.Networks.Firewall;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class FirewallPlanTests
{
    private const string Ours = "-o sn0 -j ACCEPT|-i sn0 -j ACCEPT";
    private const string Replies = "-o sn0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT";
    private const string Outbound = $"-i sn0 -j ACCEPT|{Replies}";
    private const string Drop = "! -i sn0 -o sn0 -m conntrack --ctstate NEW -j DROP";

    [TestCase("-j DOCKER-USER|-j DOCKER-ISOLATION-STAGE-1|-o docker0 -j DOCKER|-j REJECT", 3)]
    [TestCase("-s 192.0.2.0/24 -j DROP|-j DOCKER-USER|-j DOCKER-FORWARD|-j ufw-before-forward", 4)]
    [TestCase("-s 192.0.2.0/24 -j DROP|-j blocklist", 3)]
    [TestCase("-s 192.0.2.0/24 -j DROP|-m comment --comment \"the rest\" -j REJECT --reject-with icmp-host-prohibited", 2)]
    [TestCase("-j ufw-before-forward|-j ufw-after-forward|-j ufw-reject-forward", 2)]
    public void Rules_go_after_the_restrictions_of_the_owner_and_before_the_default_verdict(string forward, int position)
    {
        var rules = forward.Split('|').ToList();
        Assert.That(Plan(rules), Has.Length.EqualTo(2).And.All.StartsWith($"-I FORWARD {position} "));
        rules.InsertRange(position - 1, Ours.Split('|'));
        Assert.That(Plan(rules), Is.Empty);
    }

    [Test]
    public void Rules_above_the_jump_to_DOCKER_USER_are_replaced_before_they_are_deleted() =>
        Assert.That(Plan($"{Ours}|-j DOCKER-USER".Split('|')), Is.EqualTo(new[]
        {
            "-I FORWARD 4 -i sn0 -j ACCEPT", "-I FORWARD 4 -o sn0 -j ACCEPT",
            "-D FORWARD -o sn0 -j ACCEPT", "-D FORWARD -i sn0 -j ACCEPT",
        }));

    [TestCase("-P INPUT DROP|-P FORWARD DROP", ExpectedResult = true)]
    [TestCase("-A INPUT -j REJECT|-A FORWARD -j REJECT", ExpectedResult = true)]
    [TestCase("-P INPUT DROP|-P FORWARD DROP|-A FORWARD -j DOCKER-USER", ExpectedResult = false)]
    [TestCase("-A INPUT -j ufw6-after-input|-P FORWARD DROP", ExpectedResult = false)]
    public bool IPv6_ports_never_bypass_an_INPUT_chain_that_closes_those_of_the_engine(string owner) =>
        FirewallPlan.ClosesIpv6(owner.Split('|'));

    [Test]
    public void The_rules_with_which_an_earlier_release_closed_IPv6_ports_are_replaced()
    {
        const string port = "-o sn0 -p tcp -m tcp --dport 8080 -j ACCEPT";
        string[] closed = [.. Appended($"{port}|{Outbound}|{Drop}")];
        Assert.That(FirewallPlan.InstallCommands(["-P INPUT DROP", .. closed], "sn1", innerPort: 0),
            Is.EqualTo(new[] { "-I FORWARD 2 -o sn0 -j ACCEPT", $"-D FORWARD {Replies}", $"-D FORWARD {Drop}" }));
        Assert.That(FirewallPlan.RemoveCommands(closed, "sn1"), Is.EqualTo(closed[1..].Select(rule => $"-D{rule[2..]}")));
    }

    private static IEnumerable<string> Appended(string rules) => rules.Split('|').Select(rule => $"-A FORWARD {rule}");

    [Test]
    public void A_filtering_OUTPUT_chain_accepts_the_tunnel_until_the_host_leaves()
    {
        const string rule = "OUTPUT -o sn1 -p udp -m udp --dport 4790 -j ACCEPT";
        string[] opened = ["-P OUTPUT DROP", $"-A {rule}"];

        Assert.That(FirewallPlan.InstallCommands(opened[..1], "sn1", 4790), Is.EqualTo([$"-I {rule}"]));
        Assert.That(FirewallPlan.InstallCommands(opened, "sn1", 4790), Is.Empty);
        Assert.That(FirewallPlan.RemoveCommands(opened, "sn1"), Is.EqualTo([$"-D {rule}"]));
    }

    private static string[] Plan(IEnumerable<string> forward) =>
        [.. FirewallPlan.InstallCommands([.. forward.Select(rule => $"-A FORWARD {rule}")], "sn1", innerPort: 0)];
}
