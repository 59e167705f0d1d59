using Orchestrator.Networking.Firewall;

namespace Orchestrator.Tests.Networking;

public sealed class FirewallPlanTests
{
    private const string Ours = "-o sn0 -j ACCEPT|-i sn0 -j ACCEPT";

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

    private static string[] Plan(IEnumerable<string> forward) =>
        [.. FirewallPlan.Open([.. forward.Select(rule => $"-A FORWARD {rule}")], "sn1", innerPort: 0)];
}
