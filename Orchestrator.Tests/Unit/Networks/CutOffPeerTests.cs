using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Firewall;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>What node 1 does about peers with which it cannot encrypt. A node is a list of traits: wg (has a key), allow
/// (has the setting) and exempt (needs none). Node N is at 192.0.2.N.</summary>
public sealed class CutOffPeerTests
{
    private const string Discarded = "dst 127.0.0.1 port 9";

    [TestCase("wg", "wg", "dst 0.254.169.2 port 4790")]
    [TestCase("wg", "plain", Discarded)]
    [TestCase("plain", "wg", Discarded)]
    [TestCase("plain", "plain", Discarded)]
    [TestCase("allow", "wg", Discarded)]
    [TestCase("plain", "wg,allow", Discarded)]
    [TestCase("allow", "wg,allow", "dst 192.0.2.2 port 4790")]
    [TestCase("wg,allow", "allow", "dst 192.0.2.2 port 4789")]
    [TestCase("exempt", "exempt", "dst 192.0.2.2 port 4789")]
    public void Plain_frames_are_sent_only_if_both_ends_allow_them(string self, string peer, string destination) => Assert.That(
        RouterState.Of(ViewOf(self, peer), [], [], hasIpv6: true).Forwarding.Values.Single().Create, Does.Contain(destination));

    [TestCase("wg wg", "udp dport 4790 @th,96,24 29550 iifname != \"sn1\" drop\n")]
    [TestCase("plain wg,allow", "udp dport 4789 @th,96,24 29550 iifname != \"sn1\" drop\n")]
    [TestCase("allow allow wg", "udp dport 4789 @th,96,24 29550 iifname != \"sn1\" ip saddr { 192.0.2.3 } drop\n")]
    [TestCase("wg,allow allow", "")]
    [TestCase("wg,exempt exempt", "")]
    public void Plain_frames_are_accepted_only_if_both_ends_allow_them(string nodes, string rule) => Assert.That(
        PlainFrameRules.Render(ViewOf(nodes.Split(' ')), "sn1").Replace("add rule inet swarmnet inward ", ""), Is.EqualTo(rule));

    [Test]
    public void A_former_node_does_not_block_the_address_of_its_host()
    {
        var update = UpdateOf("allow", "allow");
        var view = NetworkView.Empty.With(update with { Nodes = update.Nodes.Add(NodeOf(3, "plain") with { Address = "192.0.2.2" }) })!;
        Assert.That(PlainFrameRules.Render(view, "sn1"), Is.Empty);
    }

    [Test]
    public void The_tasks_of_a_peer_are_withheld_for_as_long_as_it_is_cut_off()
    {
        var view = ViewOf("wg", "wg", "wg");
        view = view.With(new() { Self = 1, Nodes = [NodeOf(2, "plain")] })!;
        Assert.That(view.Tasks.Keys, Is.EqualTo(new[] { "t1", "t3" }));
        view = view.With(new() { Self = 1, Tasks = [TaskOn(2) with { Id = new("new") }], RemovedTasks = [new("t2")] })!;
        Assert.That(view.Tasks.Keys, Is.EqualTo(new[] { "t1", "t3" }));
        view = view.With(new() { Self = 1, Nodes = [NodeOf(2, "wg")] })!;
        Assert.That(view.Tasks.Keys, Is.EqualTo(new[] { "new", "t1", "t3" }));
    }

    [TestCase("plain wg", true, true)]
    [TestCase("allow allow", true, false)]
    [TestCase("allow allow", false, true, Description = "the setting was removed before the reboot")]
    [TestCase("exempt exempt", false, false)]
    public void A_saved_view_keeps_the_rule_after_a_reboot(string nodes, bool hasSetting, bool isCutOff)
    {
        using var directory = new TemporaryDirectory();
        var settings = new NodeNetworkSettings(directory.Child("data"), "", "") { AllowsPlainOverlay = hasSetting };
        new ViewFile(settings).Save(ViewOf(nodes.Split(' ')));
        var view = new ViewFile(settings).Load()!;
        Assert.That(DataTransport.IsCutOff(view.Nodes[2], view), Is.EqualTo(isCutOff));
    }

    [Test]
    public void A_change_of_a_node_is_saved_at_once()
    {
        using var directory = new TemporaryDirectory();
        var (file, view) = (new ViewFile(new(directory.Child("data"), "", "")), ViewOf("allow", "allow"));
        file.Save(view);
        Assert.That(file.IsUrgent(view.With(new() { Self = 1, RemovedTasks = [new("t2")] })!), Is.False);
        Assert.That(file.IsUrgent(view.With(new() { Self = 1, Nodes = [NodeOf(2, "plain")] })!));
    }

    private static NetworkView ViewOf(params string[] nodes) => NetworkView.Empty.With(UpdateOf(nodes))!;

    private static NetworkUpdate UpdateOf(params string[] nodes) => new()
    {
        Complete = true,
        Self = 1,
        Nodes = [.. nodes.Select((traits, index) => NodeOf(index + 1, traits))],
        Tasks = [.. Enumerable.Range(1, nodes.Length).Select(TaskOn)],
    };

    private static RoutedTask TaskOn(int node) => new() { Id = new($"t{node}"), Node = node };

    private static RoutedNode NodeOf(int number, string traits) => new()
    {
        Number = number,
        Address = $"192.0.2.{number}",
        PublicKey = traits.Contains("wg") ? Convert.ToBase64String(new byte[32]) : "",
        AllowsPlainOverlay = traits.Contains("exempt") ? null : traits.Contains("allow"),
    };
}
