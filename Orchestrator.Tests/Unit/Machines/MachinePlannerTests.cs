using System.Text;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Commands.Machines;
using Orchestrator.Contracts;
using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.Machines;

internal sealed class MachinePlannerTests
{
    private const string Tools = "has=dockerd\nhas=docker-service\nhas=nft\nhas=ip\nhas=conntrack\n";

    private static readonly MachineBinary[] Binaries = [MachineBinary.Read(SimulatedMachines.ExecutableFor(62, "2.34"))];

    [TestCase("os=Darwin", "not a Linux that runs systemd")]
    [TestCase("architecture=aarch64", "publish.sh --arch arm64")]
    [TestCase("architecture=riscv64", "only on amd64 and arm64")]
    [TestCase("libc=", "not glibc")]
    [TestCase("libc=glibc 2.31", "has glibc 2.31, but the binary needs 2.34")]
    [TestCase("free-binary=100", "/usr/local/bin/swarmnet needs")]
    [TestCase("free-data=100000", "/var/lib needs")]
    [TestCase("time=400", "600 s behind")]
    [TestCase("time=1400", "400 s ahead of")]
    [TestCase("dpkg=interrupted", "dpkg --configure -a")]
    [TestCase("unit-state=masked", "systemctl unmask")]
    [TestCase("binary=/opt/wrapper", "runs /opt/wrapper")]
    [TestCase("has=membership", "no daemon responds")]
    [TestCase("has=cluster-port", "2377 is in use")]
    [TestCase("address=198.51.100.1 eth1", "several addresses")]
    public void A_host_is_refused(string facts, string reason) =>
        Assert.That(Refusal(() => Add(facts)), Does.Contain(reason));

    [TestCase("dpkg=locked", "waits up to 5 minutes")]
    [TestCase("time=1030", "30 s ahead of")]
    [TestCase("kernel=5.4.0-generic", "need Linux 5.10")]
    public void A_host_gets_a_warning(string facts, string warning) =>
        Assert.That(Add(facts).Warnings.Single(), Does.Contain(warning));

    [TestCase(null, "address=172.17.0.1 docker0\naddress=2001:db8::1 eth0", "192.0.2.1")]
    [TestCase("198.51.100.0/24", "address=198.51.100.7 eth1", "198.51.100.7")]
    [TestCase("eth1", "address=2001:db8::1 eth1\naddress=198.51.100.7 eth1", "198.51.100.7")]
    [TestCase("2001:db8::1", "address=2001:db8::1", "2001:db8::1")]
    [TestCase(null, "has=advertise-addr\naddress=198.51.100.7 eth1", null)]
    [TestCase("eth0", "has=advertise-addr", null)]
    [TestCase(null, "has=listen-addr\nhas=cluster-port", "192.0.2.1")]
    public void The_address_is_chosen(string? advertise, string facts, string? expected) =>
        Assert.That(Add(facts, advertise).Advertise?.ToString(), Is.EqualTo(expected));

    [Test]
    public void Two_hosts_cannot_advertise_the_same_address()
    {
        var node = Node("h2", "worker");
        node.Status.Addr = "198.51.100.2";
        var planner = new AddPlanner([node], Binaries, asManagers: false, "nat");
        planner.Plan("first", Facts("address=198.51.100.1 nat"), null, false);
        Assert.That(Refusal(() => planner.Plan("h3", Facts("hostname=h3\naddress=198.51.100.1 nat"), null, false)), Does.Contain("first has the same address"));
        Assert.That(Refusal(() => planner.Plan("h3", Facts("hostname=h3\naddress=198.51.100.2 nat"), null, false)), Does.Contain("h2 has the same address"));
    }

    [Test]
    public void Removal_refuses_a_host_that_is_not_the_named_node_or_is_too_old_to_leave()
    {
        NodeDto[] nodes = [Node("h2", "worker", ready: false), Node("h3", "worker")];
        RemovalPlanner.RequireNamed(nodes[1], [nodes[1]]);
        Assert.That(Refusal(() => RemovalPlanner.RequireNamed(nodes[1], [nodes[0]])), Does.Contain("the node h3 and not the node h2"));
        Assert.That(Refusal(() => RemovalPlanner.RequireNamed(null, [nodes[1]])), Does.Contain("is not the node h3"));
    }

    [Test]
    public void Only_missing_packages_are_installed_and_only_with_apt()
    {
        Assert.That(Add("has=apparmor").Packages, Does.Contain("docker.io").And.Contain("apparmor"));
        Assert.That(Add(Tools).Packages, Is.EqualTo(["wireguard-tools", "restic", "ca-certificates"]));
        Assert.That(Add("has=docker-socket") is { StartsDocker: false, Packages: ["nftables", ..] });
        Assert.That(Refusal(() => WithoutApt("")), Does.Contain("first: docker.io, nftables, iproute2, conntrack"));
        Assert.That(WithoutApt(Tools).Packages, Is.Empty);

        static AddPlan WithoutApt(string more) => new AddPlanner([], Binaries, false, null).Plan(
            "h1", new(new SimulatedMachine("h1").Facts.Replace("has=apt-get", more, StringComparison.Ordinal), default), null, true);
    }

    [Test]
    public void Host_names_must_be_unique_and_nodes_of_other_clusters_stay_there()
    {
        var planner = new AddPlanner([Node("h2", "worker")], Binaries, asManagers: true, null);
        planner.Plan("first", Facts(""), null, false);
        Assert.That(Refusal(() => planner.Plan("clone", Facts("hostname=H1"), null, false)), Does.Contain("first has the same host name"));
        Assert.That(Refusal(() => planner.Plan("new", Facts("hostname=h2"), null, false)), Does.Contain("node rm idh2"));
        Assert.That(Refusal(() => planner.Plan("other", Facts(""), Member("elsewhere"), false)), Does.Contain("another cluster"));
        Assert.That(planner.Plan("h2", Facts(""), Member("idh2"), false) is { Membership: MembershipStep.Promote, Installation: null });
    }

    [Test]
    public void The_unit_of_the_scripts_is_installed_unless_the_host_has_an_edited_one()
    {
        var source = File.ReadAllText(Path.Combine(SourceTree.RootDirectory, "scripts", "systemd", "swarmnet.service"));
        Assert.That(Add("").Installation!.Unit, Is.EqualTo(source));
        Assert.That(MachineFiles.IsEdited(source, "/usr/local/bin/swarmnet"), Is.False, "add the unit's digest to MachineFiles");
        var packaged = source.Replace("/usr/local/bin/", "/usr/bin/", StringComparison.Ordinal);
        Assert.That(With(packaged) is { Unit: null, Warning: null });
        Assert.That(With($"# an older comment\n{packaged}").Unit, Is.EqualTo(packaged));
        Assert.That(With(packaged.Replace("swarmnet daemon", "swarmnet daemon --data-dir /srv", StringComparison.Ordinal)) is { Unit: null, Warning: not null });

        static Installation With(string unit) =>
            Add($"binary=/usr/bin/swarmnet\nunit-text={Convert.ToBase64String(Encoding.UTF8.GetBytes(unit))}").Installation!;
    }

    [TestCase(1, 1, true)]
    [TestCase(2, 2, true)]
    [TestCase(2, 1, false)]
    [TestCase(3, 3, true)]
    [TestCase(3, 2, false)]
    [TestCase(4, 3, false)]
    [TestCase(5, 4, true)]
    public void A_manager_restarts_only_if_the_quorum_allows_it(int voters, int reachable, bool allowed) => Assert.That(
        () => UpgradePlanner.RequireQuorum(new() { Voters = voters, Reachable = reachable, Margin = reachable - (voters / 2) - 1 }),
        allowed ? Throws.Nothing : Throws.TypeOf<CliException>());

    [Test]
    public void Removal_keeps_the_quorum_even_with_force()
    {
        NodeDto[] nodes = [Node("h1", "manager"), Node("h2", "manager"), Node("h3", "manager", ready: false)];
        Assert.That(Refusal(() => RemovalPlanner.Plan(nodes[1], true, nodes, [], force: true)), Does.Contain("no quorum"));
        Assert.That(RemovalPlanner.Plan(nodes[2], false, nodes, [], force: false).Describe().First(), Is.EqualTo("demote the manager"));
        Assert.That(Refusal(() => RemovalPlanner.Plan(nodes[0], true, [nodes[0], Node("h4", "worker")], [], force: true)), Does.Contain("last manager"));
        Assert.That(Refusal(() => RemovalPlanner.Plan(nodes[0], true, [nodes[0]], [], force: false)), Does.Contain("deletes the cluster"));
        Assert.That(RemovalPlanner.Plan(nodes[0], true, [nodes[0]], [], force: true).Describe().First(), Is.EqualTo("delete the cluster"));
    }

    [Test]
    public void Removal_needs_force_for_a_node_with_data_or_without_a_successor()
    {
        NodeDto[] nodes = [Node("h1", "manager"), Node("h2", "worker")];
        string[] volumes = ["db"];
        Assert.That(Refusal(() => RemovalPlanner.Plan(nodes[1], true, nodes, volumes, force: false)), Does.Contain("volumes: db\n"));
        Assert.That(RemovalPlanner.Plan(nodes[1], true, nodes, volumes, force: true).Warnings.Single(), Does.EndWith(": db"));
        nodes[0].Spec.Availability = "drain";
        Assert.That(Refusal(() => RemovalPlanner.Plan(nodes[1], true, nodes, [], force: false)), Does.Contain("no other node"));
        Assert.That(Refusal(() => RemovalPlanner.NodeOf(Facts(""), Member("elsewhere"), nodes, _ => true)), Does.Contain("another cluster"));
    }

    [Test]
    public void Damaged_facts_executables_and_responses_cause_only_the_expected_errors()
    {
        var random = new Random(1);
        var facts = new SimulatedMachine("h1") { MoreFacts = "time=1000\nfree-data=9999999\nunit-text=QUJD" }.Facts;
        var outcomes = new HashSet<string>();
        for (var round = 0; round < 500; round++)
        {
            Record(() => new AddPlanner([], Binaries, false, null).Plan("h1", new(Damage(facts), DateTimeOffset.FromUnixTimeSeconds(1000)), null, true));
            Record(() => MachineBinary.Read(Encoding.Latin1.GetBytes(Damage(Encoding.Latin1.GetString(Binaries[0].Content.Span)))[..random.Next(100)]));
            Record(() => MachineApiHandler.Parse(Damage("HTTP/1.0 200 OK\r\nServer: x\r\n\r\n{}")).Dispose());
        }
        Assert.That(outcomes, Is.EquivalentTo(["accepted", nameof(CliException), nameof(FormatException), nameof(IOException)]));

        string Damage(string text) => string.Concat(text.Select(c => random.Next(60) == 0 ? "9.= \n\r\0-/"[random.Next(9)] : c));

        void Record(Action read)
        {
            try
            {
                read();
                outcomes.Add("accepted");
            }
            catch (Exception e) when (e is CliException or FormatException or IOException)
            {
                outcomes.Add(e.GetType().Name);
            }
        }
    }

    private static MachineFacts Facts(string more) =>
        new(new SimulatedMachine("h1") { MoreFacts = more }.Facts, DateTimeOffset.FromUnixTimeSeconds(1000));

    private static AddPlan Add(string facts, string? advertise = null) =>
        new AddPlanner([], Binaries, asManagers: false, advertise).Plan("h1", Facts(facts), null, initsCluster: true);

    private static NodeDto Node(string name, string role, bool ready = true) => new SimulatedMachine(name) { Role = role, IsReady = ready }.Node;

    private static InfoDto Member(string id) =>
        new() { ServerVersion = "0.8.0", Swarm = new() { LocalNodeState = "active", NodeId = id } };

    private static string Refusal(Action plan)
    {
        var error = Assert.Throws<CliException>(() => plan())!;
        return $"{error.Message}\n{error.Where}\n{error.Fix}";
    }
}
