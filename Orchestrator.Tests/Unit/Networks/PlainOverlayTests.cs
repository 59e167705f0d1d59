using Orchestrator.Control;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Store;
using Orchestrator.Control.StoredData;
using Orchestrator.Core.Upgrades;
using Orchestrator.Executable.Recovery;
using Orchestrator.Manager.Problems;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Rules;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>A host is a list of traits: wg (has WireGuard), allow (has the setting), old (reports no setting), none (has no
/// networks), loopback, down and left. "plain" has none of them. The nodes are named h1, h2 and so on.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class PlainOverlayTests
{
    private readonly ControlPlane plane = new();

    [TestCase("plain", "plain", "the joining host, h1", "the joining host, h1")]
    [TestCase("wg wg", "plain", "the joining host", "the joining host, h1, h2")]
    [TestCase("plain", "wg", "h1", "the joining host, h1")]
    [TestCase("wg", "allow", "the joining host", "h1")]
    [TestCase("allow", "plain", "the joining host, h1", "the joining host")]
    [TestCase("allow allow", "wg", "h1, h2", "the joining host")]
    [TestCase("wg,old wg,old", "plain", "the joining host", "the joining host")]
    [TestCase("plain", "old", "h1", "h1")]
    [TestCase("wg plain", "plain", "the joining host, h2", "the joining host, h1, h2", Description = "h2 lost WireGuard")]
    [TestCase("none plain", "plain", "the joining host, h2", "the joining host, h2")]
    [TestCase("wg plain,left", "plain", "the joining host", "the joining host, h1")]
    public void A_join_with_plain_traffic_is_refused(string nodes, string host, string lacking, string objectors)
    {
        Start(nodes);
        Assert.That(Join(host), Does.Contain($"WireGuard is missing on {lacking}: install").And.Contain("allow-plain-overlay")
            .And.EndWith($"restart swarmnet on {objectors}"));
    }

    [TestCase("wg wg", "wg")]
    [TestCase("wg wg,down", "wg")]
    [TestCase("wg", "old")]
    [TestCase("allow", "allow")]
    [TestCase("plain", "none")]
    [TestCase("none none", "plain")]
    [TestCase("loopback loopback", "plain")]
    public void A_join_is_accepted(string nodes, string host)
    {
        Start(nodes);
        Assert.That(Join(host), Is.Null);
    }

    [Test]
    public void A_node_that_is_down_still_objects()
    {
        Start("wg,allow wg,down");
        Assert.That(Join("allow"), Does.Contain("restart swarmnet on h2").And.Contain("swarmnet node rm"));
    }

    [TestCase("old old", true)]
    [TestCase("wg,old old,down", true)]
    [TestCase("wg,old wg,old", false)]
    public void An_upgraded_cluster_accepts_joins_only_if_it_had_plain_traffic(string nodes, bool hadTraffic)
    {
        Start(nodes);
        Upgrade();
        plane.ChangeNode("h1", node => With(node, "plain"));
        Assert.That(Join("plain") is null, Is.EqualTo(hadTraffic));
    }

    [TestCase("plain plain,left", true)]
    [TestCase("wg wg,left", false)]
    public void A_host_that_has_left_may_return_to_the_plain_traffic_that_it_had(string nodes, bool isAccepted)
    {
        Start(nodes);
        Upgrade();
        Assert.That(Join("plain", "h2") is null, Is.EqualTo(isAccepted));
    }

    [TestCase("plain plain", "h1, h2")]
    [TestCase("wg old", "h2")]
    [TestCase("wg allow", "h2")]
    [TestCase("plain", null)]
    [TestCase("plain none", null)]
    [TestCase("wg wg plain,left", null)]
    [TestCase("wg,allow allow old", null)]
    [TestCase("loopback loopback", null)]
    public void The_plain_traffic_of_an_upgraded_cluster_is_a_problem_unless_the_nodes_allow_it(string nodes, string? lacking)
    {
        Start(nodes);
        Upgrade();
        Assert.That(Problem(), lacking is null ? Is.Null : Does.EndWith($"not encrypted: WireGuard is missing on {lacking}"));
    }

    [TestCase("wg wg plain", "h3", "h3", "h1, h2, h3")]
    [TestCase("wg allow", "h2", "h2", "h1")]
    [TestCase("wg,allow plain", "h2", "h2", "h2")]
    [TestCase("plain plain", "h2", "h1, h2", "h1, h2")]
    [TestCase("allow allow wg", "h3", "h1, h2", "h3")]
    public void A_problem_names_the_nodes_that_are_cut_off(string nodes, string cutOff, string lacking, string objectors)
    {
        Start(nodes);
        var problem = EncryptionProblems.Of(plane.State).Single();
        Assert.That(problem.IsCritical);
        Assert.That(problem.Finding.Summary,
            Is.EqualTo($"overlay traffic between {cutOff} and other nodes is stopped: WireGuard is missing on {lacking}"));
        Assert.That($"{problem.Finding}", Does.Contain("wireguard-tools").And.Contain($"restart swarmnet on {objectors}."));
    }

    [TestCase("wg wg")]
    [TestCase("wg,allow allow old")]
    [TestCase("plain")]
    [TestCase("plain none")]
    [TestCase("plain wg,down")]
    [TestCase("wg wg plain,left")]
    [TestCase("loopback loopback")]
    public void No_node_is_cut_off(string nodes)
    {
        Start(nodes);
        Assert.That(PlainOverlay.CutOffNodes(plane.State), Is.Empty);
        Assert.That(Problem(), Is.Null);
    }

    [Test]
    public void Tasks_with_networks_avoid_a_node_for_as_long_as_it_is_cut_off()
    {
        Start("wg allow");
        plane.AddNetwork("app");
        var (web, worker) = (plane.AddNetworkedService("web", networks: "app"), plane.AddService("worker", 2));
        plane.Scale(web, 2);
        plane.Converge();
        Assert.That(NodesOf(web), Is.EqualTo(new[] { "h1", "h1" }));
        Assert.That(NodesOf(worker), Does.Contain("h2"));

        plane.ChangeNode("h1", node => With(node, "wg,allow")); // the record of h2 stays the same
        plane.Scale(web, 3);
        plane.Converge();
        Assert.That(NodesOf(web), Does.Contain("h2"));

        string[] NodesOf(ServiceId service) => [.. plane.Running(service).Select(task => task.NodeId!.Value.Value)];
    }

    [Test]
    public void A_task_without_a_reachable_node_says_why()
    {
        Start("plain plain");
        plane.AddNetwork("app");
        var web = plane.AddNetworkedService("web", networks: "app");
        plane.Scale(web, 1);
        plane.Settle();
        Assert.That(plane.Wanted(web).Single().NodeId?.Value, Is.EqualTo("h1"), "one node remains usable");
        plane.Scale(web, 0);
        plane.ChangeNode("h1", node => node with { Spec = node.Spec with { Availability = Availability.Pause } });
        plane.Settle();
        plane.Scale(web, 1);
        plane.Settle();
        Assert.That(plane.Wanted(web).Single().Status.Error, Does.Contain("overlay traffic stopped for lack of WireGuard on 1 node"));
    }

    [TestCase("wg plain", OlderState.OfVersion06, false)]
    [TestCase("wg plain", UpgradeGate.OldestWritableFormat, false)]
    [TestCase("wg wg", UpgradeGate.OldestWritableFormat, true)]
    public void An_upgrade_enforces_the_setting_unless_the_cluster_is_plain(string nodes, int format, bool isEnforced)
    {
        Start(nodes);
        var before = RouteTable.Of(BeforeUpgrade(format));
        Assert.That(SettingsIn(before), Is.All.Null, "while a manager is older");
        var migration = FormatMigration.To(Transaction.CurrentFormat, before.State, new NetworkId("n"), plane.Now);
        var after = before.After(StateStore.After(before.State, migration, out _)!);
        Assert.That(SettingsIn(after), Is.EqualTo(Enumerable.Repeat<bool?>(isEnforced ? false : null, 2)));
        Assert.That(PlainOverlay.CutOffNodes(after.State), Is.Empty);
    }

    [TestCase("wg", "wg", true)]
    [TestCase("wg,allow", "allow", true)]
    [TestCase("wg", "allow", false)]
    [TestCase("wg", "none", false, Description = "the networks of h2 fail for a while")]
    [TestCase("wg", "plain,down", false)]
    public void The_exemption_of_an_upgraded_cluster_ends_when_no_node_needs_it(string first, string second, bool ends)
    {
        Start("wg plain");
        Upgrade();
        plane.ChangeNode("h1", node => With(node, first));
        plane.ChangeNode("h2", node => With(node, second));
        var before = RouteTable.Of(plane.State);
        foreach (var part in new NetworkController().Decide(new ReconcileContext(plane.State, plane.Now, plane.Ids), "").Parts)
            plane.Propose(part);
        Assert.That(SettingsIn(before.After(plane.State)), ends ? Has.None.Null : Is.All.Null);

        plane.ChangeNode("h2", node => With(node, "plain"));
        Assert.That(PlainOverlay.CutOffNodes(plane.State), ends ? Has.Length.EqualTo(1) : Is.Empty);
    }

    [TestCase("wg", false, true)]
    [TestCase("wg,allow", false, true)]
    [TestCase("wg", true, false, Description = "the networks of h3 fail for a while")]
    [TestCase("plain", false, false)]
    public void A_host_without_networks_does_not_prolong_the_exemption(string second, bool hasTask, bool ends)
    {
        Start("wg plain none");
        Upgrade();
        plane.ChangeNode("h2", node => With(node, second));
        if (hasTask)
            plane.Apply(Change.Create(new ServiceTask
            {
                Id = new("t"), ServiceId = plane.AddService("web", 0), Revision = 1, Slot = 1,
                NodeId = plane.State.Nodes.Values.Single(node => node.Number == 3).Id,
                Addresses = [new() { Network = new("n"), Address = "10.0.0.2" }], Status = new() { State = TaskState.Running },
            }));
        Assert.That(PlainOverlay.EndExemption(plane.State), ends ? Is.Not.Null : Is.Null);
    }

    [Test]
    public void A_restore_does_not_exempt_a_node_that_was_cut_off()
    {
        Start("wg plain");
        plane.Apply([.. BackupScheduler.AfterClusterRestore(plane.State, plane.Now, "restored")]);
        Assert.That(PlainOverlay.CutOffNodes(plane.State), Has.Length.EqualTo(1));
    }

    [TestCase("allow allow", true)]
    [TestCase("plain", false)]
    public void A_restored_cluster_accepts_joins_only_if_it_had_plain_traffic(string nodes, bool hadTraffic)
    {
        Start(nodes);
        plane.ChangeNode("h1", node => node with { Spec = node.Spec with { Role = NodeRole.Manager } });
        var successor = With(new Node { Id = new NodeId("new"), Description = new() { Hostname = "new" } }, "plain");
        plane.Apply([.. BackupScheduler.AfterClusterRestore(plane.State, plane.Now, "restored")]);
        Assert.That(plane.Propose(SoleManager.Of(plane.State, successor)).Rejection, Is.Null);
        Assert.That((Join("plain") is null, Problem() is not null), Is.EqualTo((hadTraffic, hadTraffic)));
    }

    [Test]
    public void The_Debian_package_brings_the_WireGuard_tools() => Assert.That(
        File.ReadLines(Path.Combine(SourceTree.RootDirectory, "scripts/packaging/debian/control")),
        Has.One.Match("^Depends:.* wireguard-tools"));

    private void Start(string nodes)
    {
        plane.AddCluster();
        plane.Propose(new Transaction { Format = Transaction.CurrentFormat });
        foreach (var (index, traits) in nodes.Split(' ').Index())
            plane.AddNode($"h{index + 1}", node => With(node with { Number = index + 1 }, traits));
    }

    private static bool?[] SettingsIn(RouteTable table) => [.. table.Routes.Nodes.Values.Select(node => node.AllowsPlainOverlay)];

    private string? Problem() => EncryptionProblems.Of(plane.State).SingleOrDefault()?.Finding.Summary;

    private StateSnapshot BeforeUpgrade(int format = OlderState.OfVersion06) => StateStore.After(StateSnapshot.Empty, new Transaction
    {
        Format = format,
        Changes = [Change.Create(plane.State.Cluster! with { Meta = new() }), .. plane.State.Nodes.Values.Select(node => Change.Create(node with { Meta = new() }))],
    }, out _)!;

    private void Upgrade()
    {
        var migration = FormatMigration.To(Transaction.CurrentFormat, BeforeUpgrade(), new NetworkId("n"), plane.Now);
        foreach (var cluster in migration.Changes.Select(change => change.Value).OfType<Cluster>())
            plane.Apply(Change.Update(cluster with { Meta = plane.State.Cluster!.Meta }));
    }

    private string? Join(string trait, string hostname = "joining") => PlainOverlay.RefusalOf(plane.State, RequestOf(trait, hostname));

    private static JoinRequest RequestOf(string trait, string hostname) => new()
    {
        Hostname = hostname,
        Network = trait == "old" ? null : new() { HasNetworks = trait != "none", HasWireGuard = trait == "wg", AllowsPlainOverlay = trait == "allow" },
    };

    private Node With(Node node, string traits)
    {
        var has = traits.Split(',').ToHashSet();
        var networking = new NodeNetworking
        {
            Error = has.Contains("none") ? "networks need root" : "",
            PublicKey = has.Contains("wg") ? "key" : "",
            AllowsPlainOverlay = has.Contains("old") ? null : has.Contains("allow"),
        };
        node = node with
        {
            Description = node.Description with { Networking = networking },
            Status = node.Status with { Address = has.Contains("loopback") ? "127.0.0.1" : "192.0.2.1" },
        };
        if (has.Contains("left"))
            return NodeChanges.Left(node, hasExclusiveTasks: false, plane.Now)!;
        return has.Contains("down") ? NodeChanges.Lost(node, hasClosed: false, plane.Now)! : node;
    }
}
